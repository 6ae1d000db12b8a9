package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newLinksDelete(f *remote.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "delete [KEY...]",
		Short: "Delete links by key or by filter; no new link gets their keys",
		Long: `Delete links with their statistics. No new link gets their keys, but an admin can put them
back from a backup or an export, with 'kgs links restore'. If one of several links does not
exist or belongs to another owner, the others are still deleted, and the exit code is 2.

With filters instead of keys, delete the links that match all filters, except those of
other owners. On a terminal, the command counts them and asks first; elsewhere it needs
--yes. It deletes in small steps, so that other clients hardly notice. If it is
interrupted, run it again.

'kgs links pause' stops links too, but keeps their keys and statistics, and can be undone.`,
		Example: `  kgs links delete golang
  kgs links delete --tag spring-sale --dry-run
  kgs links delete --tag spring-sale --expired --yes`,
	}

	d := &bulkCommand{
		call:   (*client.Client).DeleteLinks,
		verb:   "delete",
		done:   "deleted",
		prompt: "Only 'kgs links restore' can put them back, from a backup or an export. Delete them?",
	}

	return d.withKeysOrFilters(cmd, f, func(ctx context.Context, s *remote.Session, key string) error {
		return s.DeleteLink(ctx, key)
	})
}

// keyCall changes or deletes one link.
type keyCall func(ctx context.Context, s *remote.Session, key string) error

// withKeysOrFilters makes cmd run the bulk action for filters, and one call for each key.
func (b *bulkCommand) withKeysOrFilters(cmd *cobra.Command, f *remote.Flags, one keyCall) *cobra.Command {
	b.registerFilters(cmd, f)
	cmd.Args = b.check
	cmd.RunE = func(cmd *cobra.Command, keys []string) error {
		if len(keys) > 0 {
			return f.Run(eachKey(one, b.done))(cmd, keys)
		}
		return f.Run(b.run)(cmd, nil)
	}
	return cmd
}

// eachKey goes on after a key that has no link, or whose link belongs to another owner. verb is
// a past participle.
func eachKey(one keyCall, verb string) remote.Action {
	done, failed := 0, 0 // a retry continues where the last attempt stopped
	return func(ctx context.Context, s *remote.Session, keys []string) error {
		for _, key := range keys[done:] {
			err := one(ctx, s, key)
			isRefused := client.HasCode(err, client.CodeLinkNotFound) || client.HasCode(err, client.CodeNotOwner)
			switch {
			case err == nil:
				fmt.Fprintf(s.Stderr, "%s %s\n", verb, key)
			case len(keys) == 1:
				return err
			case isRefused && !errors.Is(err, client.ErrOutcomeUnknown):
				fmt.Fprintf(s.Stderr, "%s was not %s: %s\n", key, verb, display.OneLine(err))
				failed++
			default:
				return fmt.Errorf("%s, after %s of %d: %w", key, display.Plural(done, "link"), len(keys), err)
			}

			done++
		}

		if failed > 0 {
			return fmt.Errorf("%s of %d were not %s", display.Plural(failed, "link"), len(keys), verb)
		}
		return nil
	}
}
