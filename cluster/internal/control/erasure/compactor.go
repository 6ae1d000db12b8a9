package erasure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm/cmdset"
)

// State is how far a member is with a compaction. The API shows these words.
type State string

// The states of a member.
const (
	Waiting State = "waiting" // for its turn, or for what its Reason says
	Working State = "working"
	Done    State = "done"
	Failed  State = "failed"
	Silent  State = "silent" // it does not answer
)

// Compaction is the progress of a compaction of the whole cluster.
type Compaction struct {
	// Index is the log entry before which the members erase everything. It is 0 while expired links are being deleted.
	Index uint64
	// Done means that all current members are done.
	Done    bool
	Members []Member
}

// Member is the progress of one member.
type Member struct {
	ID      string
	State   State
	Percent int    // while it is Working
	Freed   int64  // bytes, once it is Done
	Reason  string // why it waits, has failed or is silent; may be ""
}

// expiryStep is how long one step waits for the deletion of expired links, so that its caller sees progress.
const expiryStep = 2 * time.Second

// Compactor has all members erase at once, for an admin. It keeps no state, so any node can take the next step.
type Compactor struct {
	Local  *Eraser
	Client *rpc.Client

	// ReachLeader fails unless this node has a leader.
	ReachLeader func(context.Context) error

	// DeleteExpired returns once the cluster has deleted the links whose retention has ended.
	DeleteExpired func(context.Context) error
}

// Step starts a compaction if index is 0, and otherwise continues the one with that index. It returns the progress
// without waiting for the members. The caller repeats it with the result's Index until the compaction is done, or a
// member has failed.
func (c Compactor) Step(ctx context.Context, index uint64) (Compaction, error) {
	if index == 0 {
		var err error
		if index, err = c.begin(ctx); err != nil || index == 0 {
			return Compaction{}, err
		}
	}

	members, err := c.Local.cfg.Peers.Poll(ctx, peers.All)
	if err != nil {
		return Compaction{}, failure.FromRaft(err)
	}
	if !slices.ContainsFunc(members, func(m peers.Member) bool { return m.Status.GetApplied() >= index }) {
		return Compaction{}, fmt.Errorf("%w: no compaction has begun at index %d", failure.ErrRefused, index)
	}

	// A member that lacks the dropped entries would need the whole state. So nobody starts before all have them.
	mayStart := !slices.ContainsFunc(members, func(m peers.Member) bool { return m.Status.GetApplied() < index })

	result := Compaction{Index: index, Members: make([]Member, len(members))}
	var asked sync.WaitGroup
	for i, m := range members {
		asked.Go(func() { result.Members[i] = c.advance(ctx, m, index, mayStart) })
	}
	asked.Wait()

	result.Done = mayStart && !slices.ContainsFunc(result.Members, func(m Member) bool { return m.State != Done })
	return result, nil
}

// begin checks that a compaction can succeed, deletes the expired links, and writes the empty entry that the logs keep.
// It returns that entry's index, or 0 if expired links are left.
func (c Compactor) begin(ctx context.Context) (uint64, error) {
	// A node that is cut off must not blame the other members, so that its caller tries another node.
	if err := c.ReachLeader(ctx); err != nil {
		return 0, err
	}

	cfg := c.Local.cfg
	members, err := cfg.Peers.Poll(ctx, peers.All)
	if err != nil {
		return 0, failure.FromRaft(err)
	}
	for _, m := range members {
		if m.Err != nil {
			return 0, fmt.Errorf("%w: every member must answer, but %s does not: %v; start it, or remove it", failure.ErrRefused, m.ID, m.Err)
		}
	}

	if cfg.Dir.Machine.Version() < cmdset.Erasure {
		return 0, failure.ErrUpgrade
	}

	expiring, cancel := context.WithTimeout(ctx, expiryStep)
	defer cancel()
	if err := c.DeleteExpired(expiring); err != nil {
		if ctx.Err() == nil && errors.Is(expiring.Err(), context.DeadlineExceeded) {
			return 0, nil
		}
		return 0, err
	}

	index, err := writeEmptyEntry(ctx, cfg.Writes)
	if job, _ := cfg.Dir.Machine.RunningRestore(); err == nil && job.Running() {
		return 0, fmt.Errorf("%w: a restore is running, and its backup may have deleted links; try again when it has ended", failure.ErrRefused)
	}
	return index, err
}

// advance asks a member to compact, if it may start, and returns its progress.
func (c Compactor) advance(ctx context.Context, m peers.Member, index uint64, mayStart bool) Member {
	status, err := m.Status.GetReport().GetErasure(), m.Err
	if mayStart {
		status, err = c.request(ctx, m, index)
	}

	progress := Member{ID: string(m.ID), State: Waiting}
	switch {
	case err != nil:
		progress.State, progress.Reason = Silent, err.Error()
	case m.Status.Applied < index:
		progress.Reason = "it is catching up"
	case status.GetCompactedIndex() >= index:
		progress.State, progress.Freed = Done, status.FreedBytes
	case status.GetFailedIndex() >= index:
		progress.State, progress.Reason = Failed, status.Failure
	case status.GetHasTurn():
		progress.State, progress.Percent = Working, int(status.Percent)
	default:
		progress.Reason = status.GetProblem()
	}
	return progress
}

func (c Compactor) request(ctx context.Context, m peers.Member, index uint64) (*clusterpb.Erasure, error) {
	if m.ID == c.Local.cfg.Self {
		return c.Local.Request(index), nil
	}

	ctx, cancel := context.WithTimeout(ctx, peers.AskTimeout)
	defer cancel()
	status := &clusterpb.Erasure{}
	err := peers.Call(ctx, c.Client, peers.Target(m.Server), peers.MethodCompact, &clusterpb.CompactRequest{Index: index}, status)
	return status, err
}
