package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// checkScope returns an error if the command would miss links that the user evidently means. It changes nothing.
func (b *bulkCommand) checkScope(ctx context.Context, s *remote.Session) error {
	if b.Keys != nil {
		return b.checkKeys(ctx, s)
	}

	// 'kgs links list' shows the links of all domains, so the user may well expect the same of a filter here.
	missed, err := b.otherDomains().find(ctx, s)
	if err != nil || missed.total == 0 {
		return err
	}
	return cli.Local(fmt.Errorf("nothing was %s: the command would miss %s in other domains (%s); "+
		"add --domain '*' for all domains, or --domain default for only the default one",
		b.done, display.Plural(missed.total, "link"), missed.places()))
}

// otherDomains counts the matching links that the caller may change.
func (b *bulkCommand) otherDomains() omission {
	return omission{unit: "link", count: func(ctx context.Context, c *client.Client, _ client.Domain) (int, error) {
		found, err := b.call(c, ctx, client.Bulk{LinkFilter: b.LinkFilter, DryRun: true})
		return found.Count + found.Failed, err
	}}
}

// checkKeys returns an error unless each given key has a link that the caller may change.
func (b *bulkCommand) checkKeys(ctx context.Context, s *remote.Session) error {
	found, err := b.send(ctx, s, true)
	switch {
	case err != nil:
		return err
	case found.SkippedNoOwner > 0:
		return fmt.Errorf("nothing was %s: nobody owns %d of the links; %s", b.done, found.SkippedNoOwner, howToGiveOwner)
	case found.Skipped > 0:
		return fmt.Errorf("nothing was %s: other owners have %d of the links; leave those out, or use an editor's token", b.done, found.Skipped)
	case found.Count+found.Failed == len(*b.Keys):
		return nil
	}

	// The count also lacks the links that need no change. But every link lacks a random tag, so a second dry run
	// counts them all. That spares a repeated command a request for each key.
	all, err := s.UpdateLinks(ctx, client.Bulk{LinkFilter: b.LinkFilter, DryRun: true}, client.BulkChange{AddTags: []string{rand.Text()}})
	if err != nil || all.Count+all.Failed+all.Skipped == len(*b.Keys) {
		return err
	}

	var missing []string
	for _, key := range *b.Keys {
		_, err := s.GetLink(ctx, key)
		if client.HasCode(err, client.CodeLinkNotFound) || client.HasCode(err, client.CodeLinkExpired) {
			missing = append(missing, key)
		} else if err != nil {
			return err
		}
	}

	if len(missing) > 0 {
		return fmt.Errorf("nothing was %s: there is no link %s", b.done, display.Printable(strings.Join(missing, ", ")))
	}
	return nil
}
