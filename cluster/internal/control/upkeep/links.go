package upkeep

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/writes"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// linkStep is the number of links in one ExpireLinks. With expiryPause, the leader deletes about 100 million a day.
const linkStep = 128

// ExpireLinks deletes the expired links whose retention is over, which other writes may be too few to sweep.
func (t *Tasks) ExpireLinks(ctx context.Context) {
	for range pace.NowAndTicks(ctx, expiryTick) {
		for ctx.Err() == nil && t.shouldExpireLinks() {
			result, err := t.Proposer.SubmitOwn(ctx, expireLinks(0))
			if err != nil || result.Count == 0 {
				break
			}
			cancelable.Sleep(ctx, expiryPause)
		}
	}
}

func (t *Tasks) shouldExpireLinks() bool {
	if !t.mayExpire() || t.Machine.Version() < cmdset.LinkExpiry {
		return false
	}

	needed, err := t.Machine.LinksNeedExpiry(t.Now().UnixMilli())
	return err == nil && needed
}

// DeleteDueLinks deletes all links whose retention is over at a time, through whichever node leads. The
// state machine must have caught up. If no link is due, DeleteDueLinks writes nothing.
func DeleteDueLinks(ctx context.Context, log writes.Committer, m *fsm.Machine, at time.Time) error {
	for {
		if isDue, err := m.HasDueLinks(at.UnixMilli()); err != nil || !isDue {
			return err
		}

		result, err := log.WriteOne(ctx, expireLinks(at.UnixMilli()))
		if err != nil || result.Count == 0 { // by the leader's clock, no link is due
			return err
		}
	}
}

func expireLinks(dueBy int64) *pb.Command {
	return &pb.Command{Op: &pb.Command_ExpireLinks{ExpireLinks: &pb.ExpireLinks{Limit: linkStep, DueBy: dueBy}}}
}
