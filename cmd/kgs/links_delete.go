package main

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newLinksDelete(f *remote.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "delete [KEY...]",
		Short: "Delete links by key or by filter; their keys are never issued again",
		Long: `Delete links; their keys are never issued again. If one of several links does not exist or
belongs to another owner, the others are still deleted, and the exit code is 2.

With filters instead of keys, delete the links that match all filters, except those of
other owners. On a terminal, the command counts them and asks first; elsewhere it needs
--yes. It deletes in small steps, so that other clients hardly notice. If it is
interrupted, run it again.`,
		Example: `  kgs links delete golang
  kgs links delete --tag spring-sale --dry-run
  kgs links delete --tag spring-sale --expired --yes`,
	}
	d := &bulkCommand{call: (*client.Client).DeleteLinks, verb: "delete", done: "deleted",
		question: "Their keys and aliases can never be used again. Delete them?"}
	d.registerFilters(cmd, f)
	cmd.Args = d.check
	cmd.RunE = func(cmd *cobra.Command, keys []string) error {
		if len(keys) > 0 {
			return f.Run(deleteKeys())(cmd, keys)
		}
		return f.Run(d.run)(cmd, nil)
	}
	return cmd
}

func deleteKeys() remote.Action {
	done, failed := 0, 0 // a retry continues where the last attempt stopped
	return func(ctx context.Context, s *remote.Session, keys []string) error {
		for _, key := range keys[done:] {
			err := s.DeleteLink(ctx, key)
			switch skip := client.HasCode(err, client.CodeLinkNotFound) || client.HasCode(err, client.CodeNotOwner); {
			case err == nil:
				fmt.Fprintf(s.Stderr, "deleted %s\n", key)
			case len(keys) == 1:
				return err
			case skip:
				fmt.Fprintf(s.Stderr, "%s was not deleted: %s\n", key, display.OneLine(err))
				failed++
			default:
				return fmt.Errorf("%s, after %s of %d: %w", key, display.Plural(done, "link"), len(keys), err)
			}
			done++
		}
		if failed > 0 {
			return fmt.Errorf("%s of %d were not deleted", display.Plural(failed, "link"), len(keys))
		}
		return nil
	}
}
