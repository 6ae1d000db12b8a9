package refmodel

import (
	"cmp"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// putWebhook only answers a valid creation, so that a log with a webhook can be replayed. The
// model keeps neither webhooks nor their events.
func (m *Model) putWebhook(op *pb.PutWebhook) *pb.Result {
	if !m.hasDomain(op.GetDomain()) {
		return code(pb.Code_DOMAIN_NOT_FOUND)
	}

	var names []*pb.WebhookHeader
	for _, header := range op.GetHeaders().GetList() {
		names = append(names, &pb.WebhookHeader{Name: header.Name})
	}

	var sequence uint64
	if m.since(22) {
		sequence = uint64(m.time) * 1000
	}

	return &pb.Result{Webhook: &pb.Webhook{
		Id:        op.Id,
		Url:       op.GetUrl(),
		Name:      op.GetName(),
		Types:     op.GetTypes(),
		Domain:    op.GetDomain(),
		Origin:    op.GetOrigin(),
		Secret:    op.Secret,
		Interval:  cmp.Or(op.GetInterval(), minute),
		BatchSize: cmp.Or(op.GetBatchSize(), 1),
		CreatedAt: m.State.Clock,
		Revision:  1,
		Headers:   names,
		Sequence:  sequence,
	}}
}
