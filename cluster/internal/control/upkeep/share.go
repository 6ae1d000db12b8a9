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

// yield ends a step that has made one submission. If anybody else has written since the step
// before, it pauses for as long as this step took, which leaves them half of the time.
// Otherwise the task goes on at once.
func (s *share) yield(ctx context.Context, began time.Time) (paused bool) {
	submissions := s.proposer.Submissions()
	isAlone := submissions == s.seen+1
	s.seen = submissions

	if !isAlone {
		cancelable.Sleep(ctx, time.Since(began))
	}
	return !isAlone
}
