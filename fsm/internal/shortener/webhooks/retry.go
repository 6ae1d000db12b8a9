package webhooks

import (
	"encoding/binary"
	"errors"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/erasure"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Events returns up to limit events from the head of a webhook's queue. It stops once their
// rows have maxBytes. It may return none if the head has moved since Published returned h.
func Events(db *store.DB, h *pb.Webhook, limit, maxBytes int) (events []*pb.WebhookEvent, err error) {
	var failed error
	err = db.Scan(store.Webhooks, eventKey(h.Id, h.Head), eventKey(h.Id, min(h.Tail, h.Head+uint64(limit))), func(key, value []byte) bool {
		if binary.BigEndian.Uint64(key[len(key)-8:]) != h.Head+uint64(len(events)) {
			return false
		}
		event := &pb.WebhookEvent{}
		events, failed = append(events, event), proto.Unmarshal(value, event)
		maxBytes -= len(value)
		return failed == nil && maxBytes > 0
	})
	return events, errors.Join(err, failed)
}

// RecordDelivery records the outcome of a request: it removes the delivered events, or counts
// the failure and stores when to retry. Repeating the command changes nothing.
func (t *Table) RecordDelivery(op *pb.RecordDelivery) *pb.Result {
	h, refused := t.get(op.Id)
	switch {
	case refused != nil:
		return refused
	case op.Head > min(h.Tail, h.Head+MaxBatch) || len(op.Error) > refusal.MaxDetail:
		return refusal.New(pb.Code_INVALID, "a delivery of events that were not due, or too long an error")
	case op.Head > h.Head:
		if op.Dropped {
			h.Dropped++
		}
		t.dequeue(h, op.Head)
	case op.Head == 0 && op.Revision == h.Revision && op.Failures == h.Failures:
		h.Failures++
		h.Error, h.ErrorAt, h.RetryAt, h.dirty = op.Error, t.tx.State.Clock, op.RetryAt, true
		if op.Gone {
			h.Pause = pb.Webhook_BY_RECEIVER
		}
	}

	return &pb.Result{}
}

// dequeue removes the delivered events before a position.
func (t *Table) dequeue(h *webhook, head uint64) {
	erasure.NoteLateRemoval(t.tx, h.Oldest)
	t.tx.Batch.Scan(store.Webhooks, eventKey(h.Id, h.Head), eventKey(h.Id, head), func(key, value []byte) bool {
		h.Bytes -= uint64(len(value))
		t.tx.Batch.Delete(store.Webhooks, key)
		return true
	})

	if h.Swept == h.Head {
		h.Swept = head
	}

	next := &pb.WebhookEvent{}
	t.tx.Get(store.Webhooks, eventKey(h.Id, head), next)
	h.Delivered += head - h.Head
	h.Head = head
	h.Oldest = min(next.Time, t.tx.State.Clock)
	h.DeliveredAt = t.tx.State.Clock // SetClock does not correct events
	h.Failures = 0
	h.RetryAt = 0
	h.dirty = true
	if !h.isFilled(reopenPercent) {
		t.closeGap(h)
	}
}
