package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/control/upkeep"
	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// CreateLinks creates links, and returns an outcome for each, in the same order.
func (n *Node) CreateLinks(ctx context.Context, rs []CreateRequest) []Outcome {
	commands := make([]*pb.Command, len(rs))
	for i, r := range rs {
		commands[i] = &pb.Command{
			Idempotency: r.Idempotency.command(),
			Op:          &pb.Command_CreateLink{CreateLink: r.Create},
		}
	}
	return n.mutateAll(ctx, commands)
}

// UpdateLink changes those fields of a link that are set.
func (n *Node) UpdateLink(ctx context.Context, u *pb.UpdateLink, idem *Idempotency) Outcome {
	return n.mutate(ctx, idem, &pb.Command{Op: &pb.Command_UpdateLink{UpdateLink: supportedUpdate(u, n.machine.Version())}})
}

// supportedUpdate drops the author of a change while the cluster cannot record it, so that
// edits work during an upgrade.
func supportedUpdate(u *pb.UpdateLink, version uint32) *pb.UpdateLink {
	if u.GetBy() != "" && u.Owner == nil && version < cmdset.Editors {
		u = proto.CloneOf(u)
		u.By = ""
	}
	return u
}

// DeleteLink deletes a link. Its key is never issued again. If as is not empty, the link must
// belong to that owner, or to nobody.
func (n *Node) DeleteLink(ctx context.Context, as, key string, idem *Idempotency) Outcome {
	return n.mutate(ctx, idem, &pb.Command{Op: &pb.Command_DeleteLink{DeleteLink: &pb.DeleteLink{Key: key, As: as}}})
}

// DeleteLinks is DeleteLink for several links at once. It returns an outcome for each, in the
// same order.
func (n *Node) DeleteLinks(ctx context.Context, as string, keys []string) []Outcome {
	changes := make([]LinkChange, len(keys))
	for i, key := range keys {
		changes[i].Delete = &pb.DeleteLink{Key: key, As: as}
	}
	return n.ChangeLinks(ctx, changes)
}

// LinkChange is an update or a deletion. Exactly one of the two is set.
type LinkChange struct {
	Update      *pb.UpdateLink
	Delete      *pb.DeleteLink
	Idempotency *Idempotency
}

// ChangeLinks changes several links at once. It returns an outcome for each, in the same order.
func (n *Node) ChangeLinks(ctx context.Context, changes []LinkChange) []Outcome {
	if len(changes) == 0 {
		return nil
	}

	commands := make([]*pb.Command, len(changes))
	for i, c := range changes {
		commands[i] = &pb.Command{Idempotency: c.Idempotency.command()}
		if c.Update != nil {
			commands[i].Op = &pb.Command_UpdateLink{UpdateLink: supportedUpdate(c.Update, n.machine.Version())}
		} else if c.Delete != nil {
			commands[i].Op = &pb.Command_DeleteLink{DeleteLink: c.Delete}
		}
	}

	return n.mutateAll(ctx, commands)
}

// Link finds a link. at is its key, which in a case-insensitive key space may be written
// differently from key. If a link does not exist at level Local, Link tries again at level
// Linearizable, because it may have been created through another node, or by a restore.
func (n *Node) Link(ctx context.Context, l Level, key string) (at string, link *pb.Link, err error) {
	if l == Local {
		if err := n.awaitLocal(ctx); err != nil {
			return key, nil, err
		}
		at, link, err = n.machine.Find(key)
		if !errors.Is(err, fsm.ErrLinkNotFound) {
			return at, link, err
		}
		if n.health.Leaderless() { // a visitor should not wait in vain
			return key, nil, ErrNoLeader
		}
	}

	if err := n.reads.CatchUp(ctx); err != nil {
		return key, nil, err
	}
	return n.machine.Find(key)
}

// FindLinks finds links like Link at level Linearizable, but asks the leader only once. It
// calls found for each key in order, with nil if there is no such link, or no longer.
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

// WatchLinks follows the changes of links as this node applies them, see fsm.Machine.Watch. If
// this node has not applied the change after which to continue, it catches up first. After a
// recovery, the cluster may not have that change at all.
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

const (
	indexWait = time.Second           // how long a read waits for an index
	indexPoll = 25 * time.Millisecond // how often it tries meanwhile
)

// List returns a page of links. If it needs an index that the cluster lacks, it starts the
// build. If that takes more than a second, the error is an *fsm.IndexError.
func (n *Node) List(ctx context.Context, l Level, q fsm.ListQuery) (fsm.List, error) {
	return readIndexed(ctx, n, l, func() (fsm.List, error) { return n.machine.List(q) })
}

// TagCounts returns a page of tags, see fsm.Machine.TagCounts. It builds its index as List does.
func (n *Node) TagCounts(ctx context.Context, l Level, q fsm.TagQuery) (page []fsm.NamedCount, next string, err error) {
	page, err = readIndexed(ctx, n, l, func() (page []fsm.NamedCount, err error) {
		page, next, err = n.machine.TagCounts(q)
		return page, err
	})
	return page, next, err
}

// readIndexed repeats a read while its index is being built.
func readIndexed[T any](ctx context.Context, n *Node, l Level, read func() (T, error)) (result T, err error) {
	if err := n.catchUp(ctx, l); err != nil {
		return result, err
	}

	if l == Local { // starting a build needs a leader, for which a local read must not wait long
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, indexWait)
		defer cancel()
	}

	for end := time.Now().Add(indexWait); ; {
		var missing *fsm.IndexError
		if result, err = read(); !errors.As(err, &missing) || ctx.Err() != nil || time.Now().After(end) {
			return result, err
		}
		if missing.Started {
			await.Sleep(ctx, indexPoll)
		} else if _, err := n.writes.WriteOne(ctx, upkeep.IndexCommand(missing.Index)); errors.Is(err, fsm.ErrOutcomeUnknown) {
			return result, missing // a read has no outcome
		} else if err != nil {
			return result, err
		}
	}
}

// Retention returns how long the cluster keeps expired links.
func (n *Node) Retention(ctx context.Context, l Level) (fsm.Retention, error) {
	err := n.catchUp(ctx, l)
	return n.machine.Retention(), err
}

// SetRetention sets how long the cluster keeps expired links.
func (n *Node) SetRetention(ctx context.Context, op *pb.SetRetention, idem *Idempotency) Outcome {
	return n.mutate(ctx, idem, &pb.Command{Op: &pb.Command_SetRetention{SetRetention: op}})
}
