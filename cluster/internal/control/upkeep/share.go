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

// yield pauses a background task if other writers are using the log. The task calls yield after each step. A step
// must submit to the proposer exactly once, and began is when the step started.
//
// If the proposer has counted any other submission since the task's previous step, yield sleeps for as long as
// this step took. For example, a step of 30 ms is followed by a pause of 30 ms, so the other writers get half of
// the time. If nobody else has written, yield returns at once.
func (s *share) yield(ctx context.Context, began time.Time) (paused bool) {
	submissions := s.proposer.Submissions()
	isAlone := submissions == s.seen+1
	s.seen = submissions

	if !isAlone {
		cancelable.Sleep(ctx, time.Since(began))
	}
	return !isAlone
}
