package main

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/timetext"
)

const expiryHelp = `

An expired link is kept with its statistics, until an admin sets 'kgs cluster retention'.`

func newClusterRetention(f *remote.Flags) *cobra.Command {
	var set client.Retention
	var force bool
	cmd := &cobra.Command{
		Use:   "retention",
		Short: "Show or set how long expired links are kept",
		Long: `Show or set how long the cluster keeps a link after it has expired. Then it deletes the link
with its statistics. The default is forever. A new time also applies to the links that
have already expired. If a shorter one would delete some at once, it needs --force.`,
		Example: `  kgs cluster retention
  kgs cluster retention --set 365d
  kgs cluster retention --set forever`,
		Args: cli.Args(),
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			if force && !cmd.Flags().Changed("set") {
				return cli.UsageError(cmd, "--force needs --set")
			}
			return nil
		},
		RunE: f.Run(remote.Show(retentionRows, func(ctx context.Context, s *remote.Session, _ []string) (client.Retention, error) {
			if s.Cmd.Flags().Changed("set") {
				return s.SetRetention(ctx, set, force)
			}
			return s.Retention(ctx)
		})),
	}

	cmd.Flags().StringVar(&set.KeepExpired, "set", "", "keep expired links for `DAYS`, such as 365d, or forever; at least 1d")
	cmd.Flags().BoolVar(&force, "force", false, "delete the links that expired longer ago")
	return cmd
}

func retentionRows(t *display.Table, r client.Retention) { t.Row("keep expired links", r.KeepExpired) }

// noteWait limits how long a note can delay the output of a change that has succeeded.
const noteWait = 2 * time.Second

// noteDeletion tells a person who has set an expiry when the link will be deleted.
func noteDeletion(ctx context.Context, s *remote.Session, link client.Link) {
	if link.ExpiresAt.IsZero() || s.Out.JSON {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, noteWait)
	defer cancel()
	r, _ := s.Retention(ctx) // without an answer, there is no note
	if kept, err := timetext.ParseDuration(r.KeepExpired); err == nil {
		fmt.Fprintf(s.Stderr, "note: %s after it expires, at %s, the link is deleted with its statistics; see 'kgs cluster retention'\n",
			display.Plural(int(kept/(24*time.Hour)), "day"), display.Time(link.ExpiresAt.Add(kept)))
	}
}
