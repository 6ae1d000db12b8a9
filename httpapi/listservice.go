package httpapi

import (
	"context"
	"fmt"
	"slices"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
)

// Optional methods of a Service. One without them is treated like a cluster that is not upgraded yet.
type (
	linkLister interface {
		List(ctx context.Context, l cluster.Level, q fsm.ListQuery) (fsm.List, error)
	}
	tagCounter interface {
		TagCounts(ctx context.Context, l cluster.Level, q fsm.TagQuery) (page []fsm.NamedCount, next string, err error)
	}
	linkChanger interface {
		ChangeLinks(ctx context.Context, changes []cluster.LinkChange) []cluster.Outcome
	}
)

var _ interface {
	linkLister
	tagCounter
	linkChanger
} = (*cluster.Node)(nil)

var errEarlierService = fmt.Errorf("%w: this node has neither indexes for lists nor versions of links", cluster.ErrUpgrade)

func (s *Server) list(ctx context.Context, level cluster.Level, q fsm.ListQuery) (fsm.List, error) {
	if node, ok := s.service.(linkLister); ok {
		return node.List(ctx, level, q)
	}
	if q.Order != fsm.ByKey || q.WithTotal || q.WithVisits {
		return fsm.List{}, errEarlierService
	}
	plain := fsm.LinkQuery{After: q.After, Limit: q.Limit}
	if len(q.Tags) > 0 {
		plain.Tag = q.Tags[0]
	}
	if len(q.Texts) > 0 {
		plain.Text, q.Texts = q.Texts[0], q.Texts[1:]
	}
	page, err := s.service.Links(ctx, level, plain)
	links := slices.DeleteFunc(slices.Clone(page.Links), func(l fsm.KeyedLink) bool { return !q.Matches(l.Key, l.Link) })
	return fsm.List{Links: links, Next: page.Next, Index: page.Index}, err
}

// changeLinks returns an outcome for each change.
func (s *Server) changeLinks(ctx context.Context, changes ...cluster.LinkChange) []cluster.Outcome {
	if node, ok := s.service.(linkChanger); ok {
		return node.ChangeLinks(ctx, changes)
	}
	outcomes := make([]cluster.Outcome, len(changes))
	for i, c := range changes {
		switch {
		case c.Update != nil:
			outcomes[i] = s.service.UpdateLink(ctx, c.Update, c.Idempotency)
		case c.Delete.IfVersion == nil:
			outcomes[i] = s.service.DeleteLink(ctx, c.Delete.As, c.Delete.Key, c.Idempotency)
		default:
			outcomes[i].Err = errEarlierService
		}
	}
	return outcomes
}
