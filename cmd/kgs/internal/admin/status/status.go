// Package status shows the health of a cluster, once or continuously: its leader, its nodes,
// their clocks, and how many nodes can fail.
package status

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/internal/timetext"
)

// NewCommand returns 'kgs cluster status'.
func NewCommand(f *remote.Flags) *cobra.Command {
	var every time.Duration
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the leader, the health of all nodes, and how many nodes can fail",
		Long: `Show the leader, the health and the log position of each node, and how many nodes can
fail before the cluster stops. With --watch, a terminal refreshes it every 2 s until
Ctrl-C. A file or a pipe gets one block for each change, or one line with --format json.`,
		Example: `  kgs cluster status
  kgs cluster status --watch
  kgs cluster status --watch=10s --format json >>changes.jsonl`,
		Args: func(cmd *cobra.Command, args []string) error {
			if _, err := timetext.ParseDuration(strings.Join(args, "")); err == nil && every != 0 {
				return cli.UsageError(cmd, "write --watch=%s with an equals sign", args[0])
			}
			if cmd.Flags().Changed("watch") && every < minWatch {
				return cli.UsageError(cmd, "--watch=%s: want %s or more", every, minWatch)
			}
			return cli.Args()(cmd, args)
		},
		RunE: f.Run(func(ctx context.Context, s *remote.Session, _ []string) error {
			if every != 0 {
				return watch(ctx, s, f, every)
			}
			status, err := s.ClusterStatus(ctx)
			if err != nil {
				return err
			}
			return s.Out.Print(status, func(t *display.Table) { statusTable(t, status) })
		}),
	}

	cmd.Flags().DurationVar(&every, "watch", 0, "repeat at this interval")
	cmd.Flags().Lookup("watch").NoOptDefVal = watchEvery
	return cmd
}
