package cluster

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// The state machine queues the events of webhooks. The leader's front end sends them: it calls AwaitLeading, reads
// the queues from the Machine, and reports each request with RecordDelivery.

// sweepRetry is the pause after a SweepWebhook that failed.
const sweepRetry = time.Second

// PutWebhook adds or changes a webhook, and returns its row. The row has a secret only if op has one.
func (n *Node) PutWebhook(ctx context.Context, op *pb.PutWebhook, idem *Idempotency) (*pb.Webhook, Outcome) {
	a := n.writes.Write(ctx, []*pb.Command{{Idempotency: idem.command(), Op: &pb.Command_PutWebhook{PutWebhook: op}}})[0]
	return a.Result.GetWebhook(), outcomeOf(a)
}

// DeleteWebhook deletes a webhook and its queue.
func (n *Node) DeleteWebhook(ctx context.Context, id string, idem *Idempotency) Outcome {
	return n.mutate(ctx, idem, &pb.Command{Op: &pb.Command_DeleteWebhook{DeleteWebhook: &pb.DeleteWebhook{Id: id}}})
}

// Webhooks returns all webhooks with their secrets, the oldest first. The caller must not modify them.
func (n *Node) Webhooks(ctx context.Context, l Level) ([]*pb.Webhook, error) {
	if err := n.catchUp(ctx, l); err != nil {
		return nil, err
	}
	hooks, _ := n.machine.Webhooks()
	hooks = slices.DeleteFunc(slices.Clone(hooks), (*pb.Webhook).GetDeleted)
	slices.SortStableFunc(hooks, func(a, b *pb.Webhook) int { return cmp.Compare(a.CreatedAt, b.CreatedAt) })
	return hooks, nil
}

// RecordDelivery records the outcome of a request to a webhook's receiver. It is not forwarded, so a deposed leader
// cannot proceed to the next request. After an error, the caller may repeat it.
func (n *Node) RecordDelivery(ctx context.Context, op *pb.RecordDelivery) error {
	return n.proposeUnpaused(ctx, &pb.Command{Op: &pb.Command_RecordDelivery{RecordDelivery: op}})
}

// proposeUnpaused is proposeOne, except during a transfer or a restore.
func (n *Node) proposeUnpaused(ctx context.Context, cmd *pb.Command) error {
	if !n.lead.Serves() || n.lead.Paused() {
		return ErrNotLeader
	}
	_, err := n.proposer.Apply(ctx, cmd)
	return err
}

// sweepWebhooks ends the periods in which webhooks count visits, and deletes discarded events.
func (n *Node) sweepWebhooks(ctx context.Context) {
	for ctx.Err() == nil {
		hooks, changed := n.machine.Webhooks()
		soonest := fsm.MaxWebhookInterval
		for _, h := range hooks {
			op, wait := nextSweep(h, n.cfg.Now())
			if soonest = min(soonest, wait); wait > 0 {
				continue
			}
			start := time.Now()
			if n.proposeUnpaused(ctx, &pb.Command{Op: &pb.Command_SweepWebhook{SweepWebhook: op}}) != nil {
				await.Sleep(ctx, sweepRetry)
				break
			}
			await.Sleep(ctx, time.Since(start)) // leave half of the time to other writes
		}
		select {
		case <-changed:
		case <-time.After(soonest):
		case <-ctx.Done():
		}
	}
}

// nextSweep returns the command that a webhook needs now, or else how long it needs none.
func nextSweep(h *pb.Webhook, now time.Time) (op *pb.SweepWebhook, wait time.Duration) {
	wait = fsm.MaxWebhookInterval
	if len(h.Periods) > 0 {
		p := h.Periods[0]
		wait = time.UnixMilli(p.To).Sub(now)
		early := wait.Milliseconds() > 2*h.Interval // the interval was shortened, or a wrong clock began the period
		if wait <= 0 || early || h.Deleted || p.Next != "" || len(h.Periods) > 1 {
			return &pb.SweepWebhook{Id: h.Id, Period: p.Number}, 0
		}
	}
	if h.Deleted || h.Swept < h.Head {
		return &pb.SweepWebhook{Id: h.Id}, 0
	}
	return nil, wait
}
