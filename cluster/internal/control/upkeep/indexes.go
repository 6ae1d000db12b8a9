package upkeep

import (
	"context"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

const (
	// indexTick is how often the leader checks for new indexes.
	indexTick = 100 * time.Millisecond

	// While nobody else writes, one log entry has several steps of a build. That nearly halves
	// their cost: they write each tag's count once, and their sorted rows lie closer together.
	maxSteps = 16
	// longEntry is how long such an entry should take. The next writer may have to wait for it.
	longEntry = 200 * time.Millisecond
)

// Members asks the members for their status; see [peers.Poller].
type Members interface {
	Poll(ctx context.Context, selected peers.Filter) ([]peers.Member, error)
}

// IndexCommand returns the command that begins or continues the build of an index.
func IndexCommand(index uint32) *pb.Command {
	return &pb.Command{Op: &pb.Command_BuildIndex{BuildIndex: &pb.BuildIndex{Index: index}}}
}

// BuildIndexes builds the secondary indexes of the state that are missing or unfinished. An index may be missing
// after an upgrade or a restore. An index may be unfinished because a request that needed it began the build,
// possibly under an earlier leader. Afterwards, BuildIndexes drops the old indexes that an upgrade has replaced
// with new ones.
func (t *Tasks) BuildIndexes(ctx context.Context) {
	t.afterChanges(ctx, indexTick, t.buildAll)
}

// buildAll reports whether all indexes are complete.
func (t *Tasks) buildAll(ctx context.Context) bool {
	share := newShare(t.Proposer)
	var index uint32
	steps := 1

	for ctx.Err() == nil && !t.Leadership.Paused() {
		indexes, err := t.Machine.IncompleteIndexes()
		if err != nil || len(indexes) == 0 {
			return err == nil
		}
		if indexes[0] != index { // its steps may take much longer
			index = indexes[0]
			steps = 1
		}

		start := time.Now()
		appliedBefore := t.Machine.Applied()
		if err := t.build(ctx, index, steps); err != nil {
			return false
		}
		took := time.Since(start)

		if share.yield(ctx, start) {
			steps = 1
			continue
		}
		t.awaitMembers(ctx, appliedBefore, took)
		steps = nextSteps(steps, took)
	}
	return false
}

// build proposes steps in one log entry. Those that find the index complete do nothing.
func (t *Tasks) build(ctx context.Context, index uint32, steps int) error {
	commands := make([]*pb.Command, steps)
	for i := range commands {
		commands[i] = IndexCommand(index)
	}

	_, err := t.Proposer.SubmitOwn(ctx, commands[0], commands[1:]...)
	return err
}

// nextSteps returns how many steps fit into longEntry, if so many took this long.
func nextSteps(steps int, took time.Duration) int {
	fit := int(time.Duration(steps) * longEntry / max(took, 1))
	return max(min(fit, 2*steps, maxSteps), 1)
}

// awaitMembers pauses between two steps of building a secondary index, so that slow members can keep up. It pauses
// only if some member has not yet applied the raft log up to the given position. The parameter limit is the length
// of the pause.
//
// Raft commits an entry once it is stored, and does not wait until the members have applied it. So without the
// pause, a slow member would fall further behind during the whole build, and stop being ready. The pause is
// limited, so that one sick member cannot stop the build.
func (t *Tasks) awaitMembers(ctx context.Context, index uint64, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	members, _ := t.Members.Poll(ctx, peers.All) // none if the node is stopping
	lags := func(m peers.Member) bool { return m.Err == nil && m.Status.Applied < index }
	if slices.ContainsFunc(members, lags) {
		cancelable.Sleep(ctx, limit)
	}
}
