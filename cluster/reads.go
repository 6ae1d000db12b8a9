package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/reads"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Link finds a link. at is its key, which in a case-insensitive key space may be written differently from
// key. If a link does not exist at level Local, Link tries again at level Linearizable, because it may have
// been created through another node, or by a restore.
func (n *Node) Link(ctx context.Context, l Level, key string) (at string, link *pb.Link, err error) {
	if l == Local {
		if err := n.progress.AwaitStart(ctx); err != nil {
			return key, nil, err
		}
		at, link, err = n.machine.Find(key)
		if !errors.Is(err, fsm.ErrLinkNotFound) {
			return at, link, err
		}
	}
	if err := n.reads.CatchUp(ctx); err != nil {
		return key, nil, err
	}
	return n.machine.Find(key)
}

// FindLinks finds links like Link at level Linearizable, but asks the leader only once. It calls found for
// each key in order, with nil if there is no such link, or no longer.
func (n *Node) FindLinks(ctx context.Context, keys []string, found func(i int, at string, link *pb.Link)) error {
	if err := n.reads.CatchUp(ctx); err != nil {
		return err
	}
	for i, key := range keys {
		at, link, err := n.machine.Find(key)
		if err != nil && !errors.Is(err, fsm.ErrLinkNotFound) && !errors.Is(err, fsm.ErrLinkExpired) {
			return err
		}
		found(i, at, link)
	}
	return nil
}

// Links returns a page of links.
func (n *Node) Links(ctx context.Context, l Level, q fsm.LinkQuery) (LinkPage, error) {
	if err := n.catchUp(ctx, l); err != nil {
		return LinkPage{}, err
	}
	page := LinkPage{Index: n.machine.Applied()}
	var err error
	page.Links, page.Next, err = n.machine.Links(q)
	return page, err
}

// WatchLinks follows the changes of links as this node applies them, see fsm.Machine.Watch. If this node
// has not applied the change after which to continue, it catches up first. After a recovery, the cluster
// may not have that change at all.
func (n *Node) WatchLinks(ctx context.Context, after fsm.ChangeID) (*fsm.LinkWatch, error) {
	if after.Index > n.machine.Applied() || n.machine.IsOfAnotherLog(after) {
		if err := n.reads.CatchUp(ctx); err != nil {
			return nil, err
		}
		if last := n.machine.Applied(); after.Index > last {
			return nil, fmt.Errorf("%w; %s is asked for, and the log has only come to %d", fsm.ErrWatchGone, after, last)
		}
	}
	return n.machine.Watch(after)
}

// Tags returns the tags of links in order, starting after the given one.
func (n *Node) Tags(ctx context.Context, l Level, after string, limit int) ([]string, error) {
	if err := n.catchUp(ctx, l); err != nil {
		return nil, err
	}
	return n.machine.Tags(after, limit)
}

// Counts returns the number of links, and of visits to links that do not exist.
func (n *Node) Counts(ctx context.Context, l Level) (Counts, error) {
	if err := n.catchUp(ctx, l); err != nil {
		return Counts{}, err
	}
	state, err := n.machine.State()
	return Counts{Links: state.GetLinks(), Misses: state.GetMisses()}, err
}

// Visits returns the visits of a link, and its key, as Link does.
func (n *Node) Visits(ctx context.Context, l Level, key string) (at string, v *pb.Visits, err error) {
	if err := n.catchUp(ctx, l); err != nil {
		return key, nil, err
	}
	return n.machine.Visits(key)
}

// Key returns the state of a key.
func (n *Node) Key(ctx context.Context, l Level, space, key string) (fsm.KeyState, error) {
	if err := n.catchUp(ctx, l); err != nil {
		return fsm.KeyState{}, err
	}
	return n.machine.Key(space, key)
}

// KeyRows returns rows of used_keys or unused_keys, in order of key length, from the first one that starts
// at or after from.
func (n *Node) KeyRows(ctx context.Context, l Level, used bool, space string, from KeyPlace, limit int) ([]KeyRow, error) {
	if err := n.catchUp(ctx, l); err != nil {
		return nil, err
	}
	table := store.UnusedKeys
	if used {
		table = store.UsedKeys
	}
	lengths, err := n.machine.Lengths(space)
	if err != nil {
		return nil, err
	}
	var all []KeyRow
	for _, of := range lengths {
		switch at := int(of.Length); {
		case at < from.Length || len(all) == limit:
			continue
		case at > from.Length:
			from.Position = 0
		}
		rows, err := n.machine.KeyRows(table, of.Id, from.Position, limit-len(all))
		if err != nil {
			return nil, err
		}
		for _, row := range rows {
			all = append(all, KeyRow{int(of.Length), row})
		}
	}
	return all, nil
}

// catchUp waits until this node's state is as fresh as the level requires.
func (n *Node) catchUp(ctx context.Context, l Level) error {
	if l == Local {
		return n.progress.AwaitStart(ctx)
	}
	return n.reads.CatchUp(ctx)
}

// Age returns how far this node's state may lag: it contains every change that was acknowledged longer ago. leading
// reports whether this node is the leader. Age does not allocate, because every redirect calls it.
func (n *Node) Age() (age time.Duration, leading bool) { return n.reads.Age() }

func (n *Node) readsConfig() reads.Config {
	return reads.Config{
		Node: n.cfg.NodeID, Started: n.started, Heartbeat: n.cfg.Heartbeat,
		Machine: n.machine, Raft: n.raft, Futures: n.futures, Logs: n.dir.Logs, Transport: n.transport, Servers: n.servers,
		Leader: n.lead, Router: n.leader, Progress: n.progress,
	}
}

// ageAtStart estimates the age of the state from the timestamp of the last applied entry. If that is far in the
// future, the age is unknown, like that of an empty state.
func (n *Node) ageAtStart() time.Duration {
	clock := n.clusterClock()
	if clock.Cluster.IsZero() || clock.Ahead() != 0 {
		clock.Cluster = time.UnixMilli(0)
	}
	return max(0, clock.Nodes.Sub(clock.Cluster))
}
