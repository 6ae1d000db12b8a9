package upkeep

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// Proposer is what the tasks need of [propose.Proposer].
type Proposer interface {
	propose.Submitter
	Submissions() uint64
}

// share divides the time of the log between one task and all other writers.
type share struct {
	proposer Proposer
	seen     uint64 // submissions up to the task's last step
}

func newShare(p Proposer) *share { return &share{proposer: p, seen: p.Submissions()} }

// yield pauses a background task so that other writers get their share of the log. The task calls yield after each
// of its writes, and passes the time at which that write began.
//
// If somebody else has written, yield sleeps for as long as the task's write took. For example, a write of 30 ms is
// followed by a pause of 30 ms, so the other writers get half of the time. Otherwise yield returns at once.
//
// The task must submit exactly one write between two calls, because yield detects other writers by counting: if the
// proposer got more than one write since the previous call, somebody else has written.
func (s *share) yield(ctx context.Context, began time.Time) (paused bool) {
	submissions := s.proposer.Submissions()
	isAlone := submissions == s.seen+1
	s.seen = submissions

	if !isAlone {
		cancelable.Sleep(ctx, time.Since(began))
	}
	return !isAlone
}
