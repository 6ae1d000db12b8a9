package cluster

import (
	"cmp"
	"context"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// The state machine queues the events for webhooks, but does not send them. The program that embeds the Node must
// do that while the Node is the leader, for example through package httpapi. The program calls AwaitLeading, reads
// the queues from Node.Machine, sends the events, and records the outcome of each request with RecordDelivery.

// PutWebhook adds or changes a webhook, and returns its row. The row has a secret only if op
// has one.
func (n *Node) PutWebhook(ctx context.Context, op *pb.PutWebhook, idem *pb.IdempotencyKey) (*pb.Webhook, Outcome) {
	answer := n.write(ctx, idem, &pb.Command{Op: &pb.Command_PutWebhook{PutWebhook: op}})
	return answer.Result.GetWebhook(), outcomeOf(answer)
}

// DeleteWebhook deletes a webhook and its queue.
func (n *Node) DeleteWebhook(ctx context.Context, id string, idem *pb.IdempotencyKey) Outcome {
	op := &pb.DeleteWebhook{Id: id}
	return n.mutate(ctx, idem, &pb.Command{Op: &pb.Command_DeleteWebhook{DeleteWebhook: op}})
}

// Webhooks returns all webhooks with their secrets, the oldest first. The caller must not
// modify them.
func (n *Node) Webhooks(ctx context.Context, level Level) ([]*pb.Webhook, error) {
	if err := n.CatchUp(ctx, level); err != nil {
		return nil, err
	}

	// The state machine lists a deleted webhook until its other rows are gone. The slice belongs
	// to the state machine, so work on a copy.
	hooks, _ := n.machine.Webhooks()
	hooks = slices.DeleteFunc(slices.Clone(hooks), (*pb.Webhook).GetDeleted)
	slices.SortStableFunc(hooks, func(a, b *pb.Webhook) int {
		return cmp.Compare(a.CreatedAt, b.CreatedAt)
	})
	return hooks, nil
}

// RecordDelivery records the outcome of a request to a webhook's receiver. It works only on the leader, and is
// not forwarded. So a deposed leader gets an error, and cannot go on to send the next request. After an error,
// the caller may retry.
func (n *Node) RecordDelivery(ctx context.Context, op *pb.RecordDelivery) error {
	return n.upkeep.Propose(ctx, &pb.Command{Op: &pb.Command_RecordDelivery{RecordDelivery: op}})
}
