package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/upkeep"
	"github.com/kgs-cluster/kgs/fsm"
)

const (
	indexWait = time.Second           // how long a read waits for an index
	indexPoll = 25 * time.Millisecond // how often it tries meanwhile
)

// List returns a page of links. If it needs an index that the cluster lacks, it starts the build. If that takes
// more than a second, the error is an *fsm.IndexError.
func (n *Node) List(ctx context.Context, l Level, q fsm.ListQuery) (list fsm.List, err error) {
	err = n.readIndexed(ctx, l, func() (err error) {
		list, err = n.machine.List(q)
		return err
	})
	return list, err
}

// TagCounts returns a page of tags, see fsm.Machine.TagCounts. It builds its index as List does.
func (n *Node) TagCounts(ctx context.Context, l Level, q fsm.TagQuery) (page []fsm.NamedCount, next string, err error) {
	err = n.readIndexed(ctx, l, func() (err error) {
		page, next, err = n.machine.TagCounts(q)
		return err
	})
	return page, next, err
}

// readIndexed repeats a read while its index is being built.
func (n *Node) readIndexed(ctx context.Context, l Level, read func() error) error {
	if err := n.catchUp(ctx, l); err != nil {
		return err
	}
	if l == Local { // starting a build needs a leader, for which a local read must not wait long
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, indexWait)
		defer cancel()
	}
	for end := time.Now().Add(indexWait); ; {
		var missing *fsm.IndexError
		if err := read(); !errors.As(err, &missing) || ctx.Err() != nil || time.Now().After(end) {
			return err
		}
		if missing.Started {
			await.Sleep(ctx, indexPoll)
		} else if _, err := n.writes.WriteOne(ctx, upkeep.IndexCommand(missing.Index)); errors.Is(err, fsm.ErrOutcomeUnknown) {
			return missing // a read has no outcome
		} else if err != nil {
			return err
		}
	}
}
