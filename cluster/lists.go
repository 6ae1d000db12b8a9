package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	indexWait = time.Second            // how long a read waits for an index
	indexTick = 100 * time.Millisecond // how often the leader checks for new indexes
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
			await.Sleep(ctx, indexTick/4)
		} else if _, err := n.writes.WriteOne(ctx, buildIndex(missing.Index)); errors.Is(err, fsm.ErrOutcomeUnknown) {
			return missing // a read has no outcome
		} else if err != nil {
			return err
		}
	}
}

func buildIndex(index uint32) *pb.Command {
	return &pb.Command{Op: &pb.Command_BuildIndex{BuildIndex: &pb.BuildIndex{Index: index}}}
}

// buildIndexes completes the builds that reads have started, under this leader or an earlier one.
func (n *Node) buildIndexes(ctx context.Context) {
	for done := uint64(0); ctx.Err() == nil; await.Sleep(ctx, indexTick) {
		if revision := n.machine.Revision(); revision != done && n.buildAll(ctx) {
			done = revision
		}
	}
}

// buildAll reports whether all indexes are complete.
func (n *Node) buildAll(ctx context.Context) bool {
	for ctx.Err() == nil && !n.lead.Paused() {
		indexes, err := n.machine.IncompleteIndexes()
		if err != nil || len(indexes) == 0 {
			return err == nil
		}
		start := time.Now()
		if _, err := n.proposer.Apply(ctx, buildIndex(indexes[0])); err != nil {
			return false
		}
		await.Sleep(ctx, time.Since(start)) // leave half of the time to other writes
	}
	return false
}
