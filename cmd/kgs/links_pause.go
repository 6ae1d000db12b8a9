package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newLinksPause(f *remote.Flags) *cobra.Command {
	return newPauseCommand(f, true, &bulkCommand{
		verb:   "pause",
		done:   "paused",
		prompt: "Pause them?",
	}, &cobra.Command{
		Use:   "pause [KEY...]",
		Short: "Stop links from redirecting until they are resumed",
		Long: `Pause the given links, or those that match all filters. A paused link keeps its key and its
statistics. Its visitors get 404, or go to the domain's --paused-url. Browsers may remember
a permanent redirect for another hour. A paused link still expires.

With filters, the command counts the links and asks first; outside a terminal it needs --yes.`,
		Example: `  kgs links pause golang
  kgs links pause --tag spring-sale --yes`,
	})
}

func newLinksResume(f *remote.Flags) *cobra.Command {
	return newPauseCommand(f, false, &bulkCommand{
		verb:   "resume",
		done:   "resumed",
		prompt: "Resume them?",
	}, &cobra.Command{
		Use:   "resume [KEY...]",
		Short: "Let paused links redirect again",
		Long: `Resume the given links, or the paused links that match all filters. With filters, the
command counts the links and asks first; outside a terminal it needs --yes.`,
		Example: `  kgs links resume golang
  kgs links resume --tag spring-sale --yes`,
	})
}

func newPauseCommand(f *remote.Flags, paused bool, b *bulkCommand, cmd *cobra.Command) *cobra.Command {
	b.call = func(c *client.Client, ctx context.Context, bulk client.Bulk) (client.BulkResult, error) {
		return c.UpdateLinks(ctx, bulk, client.BulkChange{Paused: &paused})
	}
	return b.withKeysOrFilters(cmd, f, func(ctx context.Context, s *remote.Session, key string) error {
		_, err := s.UpdateLink(ctx, key, client.LinkChange{Paused: &paused})
		return err
	})
}
