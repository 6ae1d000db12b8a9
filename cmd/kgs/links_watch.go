package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// changeLine is a line printed by 'kgs links watch'.
type changeLine struct {
	ID     string       `json:"id"`
	Event  string       `json:"event"`
	Key    string       `json:"key"`
	Domain string       `json:"domain,omitempty"`
	Link   *client.Link `json:"link,omitempty"`
}

func newLinksWatch(f *clientFlags) *cobra.Command {
	var after string
	cmd := &cobra.Command{
		Use:   "watch",
		Short: "Print link changes as JSON lines as they happen",
		Long: `Print each link change as a JSON line until interrupted, starting after --after, or now. If
a node cannot be reached, the command continues at the next one without missing a change.
At the end, it prints the --after with which to continue.`,
		Example: `  kgs links watch
  kgs links watch --after 1234 >> changes.jsonl`,
		Args: wantArgs(),
		RunE: f.run(func(ctx context.Context, s *session, _ []string) error {
			began := false
			err := s.Watch(ctx, after, func(e client.Event) error {
				if !began {
					began = true
					fmt.Fprintf(s.cmd.ErrOrStderr(), "watching changes after %s\n", e.ID)
				}
				if e.Kind != client.LogIndex {
					if err := appendLine(s.out.w, changeLine{e.ID, e.Kind, e.Key, e.Domain, e.Link}); err != nil {
						return local(err) // after remains the last change that was written
					}
				}
				after = e.ID
				return nil
			})
			if began && after != "" && !client.HasCode(err, "watch_gone") {
				fmt.Fprintf(s.cmd.ErrOrStderr(), "continue with --after %s\n", after)
			}
			if errors.Is(err, context.Canceled) { // by the user
				return nil
			}
			return err
		}),
	}
	cmd.Flags().StringVar(&after, "after", "", "`ID` of a change, or a log index: print the changes after it")
	return cmd
}
