package fakenode

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// WebhookID is the id of the node's only webhook. Its URL has no host, so test deliveries go
// nowhere.
const WebhookID = "wh_k3tq7mzp2a"

func webhook() *pb.Webhook {
	return &pb.Webhook{
		Id:        WebhookID,
		Url:       "https:///",
		Types:     1 << pb.WebhookEvent_LINK_CREATED,
		Interval:  60_000,
		BatchSize: 1,
		Secret:    make([]byte, 32),
		CreatedAt: Now.UnixMilli(),
	}
}

func (n *Node) Webhooks(ctx context.Context, l cluster.Level) ([]*pb.Webhook, error) {
	return []*pb.Webhook{webhook()}, n.enter(ctx, "Webhooks", l)
}

func (n *Node) PutWebhook(ctx context.Context, op *pb.PutWebhook, idem *pb.IdempotencyKey) (*pb.Webhook, cluster.Outcome) {
	return webhook(), n.change(ctx, "PutWebhook", op, idem)
}

func (n *Node) DeleteWebhook(ctx context.Context, id string, idem *pb.IdempotencyKey) cluster.Outcome {
	return n.change(ctx, "DeleteWebhook", id, idem)
}

func (n *Node) change(ctx context.Context, method string, arg any, idem *pb.IdempotencyKey) cluster.Outcome {
	if err := n.enter(ctx, method, arg); err != nil {
		return refused(err, 7)
	}
	return n.once(idem, func() cluster.Outcome { return cluster.Outcome{Index: 7} })
}
