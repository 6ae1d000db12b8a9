package fakenode

import (
	"context"
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

func (n *Node) CreateLinks(ctx context.Context, rs []cluster.CreateRequest) []cluster.Outcome {
	err := n.enter(ctx, "CreateLinks", rs)
	outcomes := make([]cluster.Outcome, len(rs))
	for i, r := range rs {
		if err != nil {
			outcomes[i].Err = err
			continue
		}
		outcomes[i] = n.once(r.Idempotency, func() cluster.Outcome { return n.create(r.Create) })
	}
	return outcomes
}

func (n *Node) create(c *pb.CreateLink) cluster.Outcome {
	key := c.Alias + c.TakenKey
	if _, taken := n.Stored[key]; taken {
		return cluster.Outcome{Err: fmt.Errorf("%w: %s", fsm.ErrAliasTaken, key), Index: 11}
	}
	if key == "" {
		key = fmt.Sprintf("g%05d", n.next)
		n.next++
	}

	c.Link.CreatedAt, c.Link.Alias = Now.UnixMilli(), c.Alias != ""
	if n.Stored == nil {
		n.Stored = map[string]*pb.Link{}
	}

	n.Stored[key] = c.Link
	return cluster.Outcome{Key: key, Link: c.Link, Index: 11}
}

func (n *Node) UpdateLink(ctx context.Context, u *pb.UpdateLink, idem *pb.IdempotencyKey) cluster.Outcome {
	if err := n.enter(ctx, "UpdateLink", u, idem); err != nil {
		return cluster.Outcome{Err: err}
	}
	return n.once(idem, func() cluster.Outcome {
		key := u.Key
		link, ok := n.Stored[key]
		if !ok {
			return cluster.Outcome{Err: fsm.ErrLinkNotFound}
		}
		if u.Url != nil {
			link.Url = *u.Url
		}
		if u.SetTags {
			link.Tags = u.Tags
		}

		link.UpdatedAt = Now.UnixMilli() + 1
		return cluster.Outcome{Key: key, Link: link, Index: 12}
	})
}

func (n *Node) VisitLink(ctx context.Context, key, _ string) cluster.Outcome {
	if err := n.enter(ctx, "VisitLink", key, nil); err != nil {
		return cluster.Outcome{Err: err}
	}

	link, ok := n.Stored[key]
	if !ok {
		return cluster.Outcome{Err: fsm.ErrLinkNotFound}
	}
	if err := fsm.Unusable(link, time.Now().UnixMilli()); err != nil {
		return cluster.Outcome{Err: err}
	}

	link.Visits++
	return cluster.Outcome{Key: key, Link: link, Index: 14}
}

func (n *Node) AddVisits(ctx context.Context, v *pb.AddVisits) error {
	if err := n.enter(ctx, "AddVisits", v); err != nil {
		return err
	}

	for _, add := range v.Links {
		if n.Visited == nil {
			n.Visited = map[string]*pb.Visits{}
		}
		if n.Visited[add.Key] == nil {
			n.Visited[add.Key] = &pb.Visits{}
		}
		fsm.MergeVisits(n.Visited[add.Key], add.Visits)
	}

	return nil
}

func (n *Node) Visits(ctx context.Context, l cluster.Level, key string) (string, *pb.Visits, error) {
	if err := n.enter(ctx, "Visits", l, key); err != nil {
		return key, nil, err
	}
	if n.Stored[key] == nil {
		return key, nil, fsm.ErrLinkNotFound
	}
	return key, n.Visited[key], nil
}

func (n *Node) DeleteLink(ctx context.Context, as, key string, idem *pb.IdempotencyKey) cluster.Outcome {
	if err := n.enter(ctx, "DeleteLink", as, key, idem); err != nil {
		return cluster.Outcome{Err: err}
	}
	return n.once(idem, func() cluster.Outcome {
		if _, ok := n.Stored[key]; !ok {
			return cluster.Outcome{Err: fsm.ErrLinkNotFound}
		}
		delete(n.Stored, key)
		return cluster.Outcome{Key: key, Index: 13}
	})
}

func (n *Node) Link(ctx context.Context, l cluster.Level, key string) (string, *pb.Link, error) {
	if err := n.enter(ctx, "Link", l, key); err != nil {
		return key, nil, err
	}
	if link, ok := n.Stored[key]; ok {
		return key, link, nil
	}
	return key, nil, fmt.Errorf("%w: %s", fsm.ErrLinkNotFound, key)
}

func (n *Node) FindLinks(ctx context.Context, keys []string, found func(i int, at string, link *pb.Link)) error {
	if err := n.enter(ctx, "FindLinks", keys); err != nil {
		return err
	}
	for i, key := range keys {
		found(i, key, n.Stored[key])
	}
	return nil
}

// Tags returns one tag, which every link has.
func (n *Node) Tags(ctx context.Context, l cluster.Level, after string, limit int) ([]string, error) {
	return []string{"t"}, n.enter(ctx, "Tags", l, after, limit)
}

func (n *Node) TagCounts(ctx context.Context, l cluster.Level, q fsm.TagQuery) ([]fsm.NamedCount, string, error) {
	return []fsm.NamedCount{{Name: "t", Count: 77}}, "", n.enter(ctx, "TagCounts", l, q)
}

func (n *Node) Counts(ctx context.Context, l cluster.Level) (cluster.Counts, error) {
	return cluster.Counts{Links: 77}, n.enter(ctx, "Counts", l)
}

// Links returns one link with a cursor, then an empty last page. With Endless, there is no last
// page.
func (n *Node) List(ctx context.Context, l cluster.Level, q fsm.ListQuery) (fsm.List, error) {
	page := fsm.List{Index: 14}
	if err := n.enter(ctx, "Links", l, q); err != nil || q.After != "" && !n.Endless {
		return page, err
	}
	link := &pb.Link{Url: "https://example.org/", CreatedAt: Now.UnixMilli(), Tags: []string{"t"}}
	page.Links, page.Next = []fsm.KeyedLink{{Key: "abcdef", Link: link}}, "abcdef"
	return page, nil
}
