package upkeep

import (
	"context"
	"errors"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

const (
	// expiryTick is how often the leader looks for expired records and links.
	expiryTick = time.Minute
	// expiryStep is the number of records in one command. Deleting them takes about as long as a
	// sync of the log, so a write that has to wait for a step hardly notices.
	expiryStep = 256
	// expiryPause follows each step. Deletions cause flushes and compactions, which delay other writes,
	// and nobody waits for this task. It still deletes about 200 million records a day.
	expiryPause = 100 * time.Millisecond
)

// ExpireRecords deletes the expired idempotency records that other writes are too few to sweep.
func (t *Tasks) ExpireRecords(ctx context.Context) {
	for range pace.NowAndTicks(ctx, expiryTick) {
		for ctx.Err() == nil && t.shouldExpire() && t.expireStep(ctx) {
			cancelable.Sleep(ctx, expiryPause)
		}
	}
}

// mayExpire is false during a restore, which keeps the key of each changed row in memory, and starts over if they
// are too many.
func (t *Tasks) mayExpire() bool {
	job, _ := t.Machine.RunningRestore()
	return !job.Running() && !t.Leadership.Paused()
}

func (t *Tasks) shouldExpire() bool {
	if !t.mayExpire() {
		return false
	}

	needed, err := t.Machine.RecordsNeedExpiry(t.Now().UnixMilli())
	return err == nil && needed
}

// expireStep proposes one step, and reports whether another should follow.
func (t *Tasks) expireStep(ctx context.Context) (more bool) {
	result, err := t.Proposer.SubmitOwn(ctx, expireCommand(expiryStep))

	// Deleting single rows takes space before it frees any. But a full disk gets no new records, so
	// within a day all are due, and dropping them together takes none.
	if errors.Is(err, failure.ErrDiskFull) {
		result, err = t.Proposer.SubmitOwn(ctx, expireCommand(0))
	}

	return err == nil && result.Count > 0
}

func expireCommand(limit uint32) *pb.Command {
	return &pb.Command{Op: &pb.Command_ExpireRecords{ExpireRecords: &pb.ExpireRecords{Limit: limit}}}
}
