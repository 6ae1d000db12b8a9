package fsm

import (
	"encoding/binary"
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Each webhook has a queue of events in the replicated state. The entry that changes a link also queues the event,
// and the entry that records its delivery removes it. The ChangeLog would not do: it holds a few megabytes, and
// is empty after a restart.
//
// A full queue drops new events, not old ones. So an abandoned webhook stops adding rows, and the notice of the gap
// takes the place of the missing events.

const (
	// MaxWebhookBacklog and MaxWebhookBytes limit the queue of each webhook. Notices may exceed them.
	MaxWebhookBacklog = 1_000_000
	MaxWebhookBytes   = 256 << 20

	// reopenPercent is how far a full queue must drain before it takes events again. Without this margin, a slow
	// receiver would get a notice after each event.
	reopenPercent = 90
	// lostSequences is how many numbers skipLost skips if the sequence is already ahead of the clock.
	lostSequences = 1_000_000_000
	// webhookSweep is the number of discarded events that one command deletes.
	webhookSweep = 1000
)

func eventKey(id string, position uint64) []byte {
	return binary.BigEndian.AppendUint64(webhookKey(webhookEventRows, id), position)
}

func (h *webhook) wants(t pb.WebhookEvent_Type, link string) bool {
	return h.Types&(1<<t) != 0 && InDomain(link, h.Domain)
}

// filled reports whether the queue has reached this share of one of its limits.
func (h *webhook) filled(percent uint64) bool {
	return h.Tail-h.Head >= MaxWebhookBacklog*percent/100 || h.Bytes >= MaxWebhookBytes*percent/100
}

// queueChange queues the change of a link for the webhooks that want it.
func (m *Machine) queueChange(kind ChangeKind, key string, row []byte) {
	var event *pb.WebhookEvent
	for _, h := range m.hooks.all {
		if t := pb.WebhookEvent_Type(kind); h.wants(t, key) {
			if event == nil {
				event = &pb.WebhookEvent{Type: t, Key: key, Link: slices.Clone(row)} // the next write reuses row
			}
			m.offerEvent(h, event)
		}
	}
}

// offerEvent queues an event, or counts it as dropped.
func (m *Machine) offerEvent(h *webhook, event *pb.WebhookEvent) {
	if h.Gap != nil || h.filled(100) {
		h.drop(1, m.tx.State.Clock, m.tx.State.Clock)
	} else {
		m.queueEvent(h, event)
	}
}

func (m *Machine) queueEvent(h *webhook, event *pb.WebhookEvent) {
	h.Sequence++
	event.Sequence, event.Index, event.Time = h.Sequence, m.tx.Index, m.tx.State.Clock
	encoded := m.tx.Put(store.Webhooks, eventKey(h.Id, h.Tail), event)
	if h.Head == h.Tail {
		h.Oldest = event.Time
	}
	h.Tail++
	h.Bytes += uint64(len(encoded))
	h.dirty = true
}

// drop adds events of a time span to the gap.
func (h *webhook) drop(events uint64, from, to int64) {
	if h.Gap == nil {
		h.Gap = &pb.WebhookEvent{Type: pb.WebhookEvent_GAP, From: from}
	}
	h.Gap.From, h.Gap.To = min(h.Gap.From, from), to
	h.Gap.Dropped += events
	h.Dropped += events
	h.dirty = true
}

// closeGap queues the notice of the gap, if there is one.
func (m *Machine) closeGap(h *webhook) {
	if h.Gap != nil {
		m.queueEvent(h, h.Gap)
		h.Gap = nil
	}
}

func (m *Machine) discardBacklog(h *webhook) {
	if h.Head < h.Tail {
		h.drop(h.Tail-h.Head, h.Oldest, m.tx.State.Clock)
		h.Head, h.Bytes = h.Tail, 0
		m.closeGap(h)
	}
}

// skipLost skips the sequence numbers that a lost part of the log may have used, because the receiver would ignore
// events that have them. That part may have skipped numbers itself, so the new ones follow the time in microseconds,
// which grows faster than any sequence and stays exact in JSON until 2255.
func (m *Machine) skipLost(h *webhook) {
	if now := uint64(max(m.tx.Time, 0)) * 1000; now > h.Sequence {
		h.Sequence = now // no higher, so that a later recovery from an older state still skips past it
	} else {
		h.Sequence += lostSequences
	}
}

// announceRestore tells all receivers that the current entry restores a backup. Webhooks belong to the cluster, like
// tokens: a restore keeps them, and a backup has none, so a staging cluster never calls the receivers of production.
func (m *Machine) announceRestore(r *restoration) {
	for _, h := range m.hooks.all {
		if h.Deleted {
			continue
		}
		if r.ahead {
			m.skipLost(h)
		}
		m.closeGap(h)
		m.queueEvent(h, &pb.WebhookEvent{Type: pb.WebhookEvent_RESTORED, From: r.backup.header.Time})
	}
}

// announceRecovery tells all receivers that the end of the log may be lost. It pauses the webhooks, because the
// recovered node may be a copy of one whose cluster still runs.
func (m *Machine) announceRecovery() {
	for _, h := range m.hooks.all {
		if h.Deleted {
			continue
		}
		m.skipLost(h)
		m.closeGap(h)
		m.queueEvent(h, &pb.WebhookEvent{Type: pb.WebhookEvent_RECOVERED})
		if h.Pause == pb.Webhook_RUNNING {
			h.Pause = pb.Webhook_BY_RECOVERY
		}
	}
}

// webhookRow follows a current row of webhooks.
func (e *draftEdit) webhookRow(key []byte) {
	if value, ok := e.now.rows.Get(store.Webhooks, key); ok {
		e.rows.Put(store.Webhooks, key, value)
	} else {
		e.rows.Delete(store.Webhooks, key)
	}
}

// recordDelivery records the outcome of a request. Repeating the command changes nothing.
func (m *Machine) recordDelivery(op *pb.RecordDelivery) (*pb.Result, error) {
	h, refused := m.hooks.get(op.Id)
	switch {
	case refused != nil:
		return refused, nil
	case op.Head > min(h.Tail, h.Head+MaxWebhookBatch) || len(op.Error) > refusal.MaxDetail:
		return refusal.New(pb.Code_INVALID, "a delivery of events that were not due, or too long an error"), nil
	case op.Head > h.Head:
		return &pb.Result{}, m.dequeue(h, op.Head)
	case op.Head == 0 && op.Revision == h.Revision && op.Failures == h.Failures:
		h.Failures++
		h.Error, h.ErrorAt, h.RetryAt, h.dirty = op.Error, m.tx.State.Clock, op.RetryAt, true
		if op.Gone {
			h.Pause = pb.Webhook_BY_RECEIVER
		}
	}
	return &pb.Result{}, nil
}

// dequeue removes the delivered events before a position.
func (m *Machine) dequeue(h *webhook, head uint64) error {
	m.tx.Batch.Scan(store.Webhooks, eventKey(h.Id, h.Head), eventKey(h.Id, head), func(key, value []byte) bool {
		h.Bytes -= uint64(len(value))
		m.tx.Batch.Delete(store.Webhooks, key)
		return true
	})
	if h.Swept == h.Head {
		h.Swept = head
	}
	next := &pb.WebhookEvent{}
	if _, err := m.tx.Get(store.Webhooks, eventKey(h.Id, head), next); err != nil {
		return err
	}
	h.Delivered += head - h.Head
	h.Head, h.Oldest, h.DeliveredAt = head, min(next.Time, m.tx.State.Clock), m.tx.State.Clock // SetClock does not correct events
	h.Failures, h.RetryAt, h.dirty = 0, 0, true
	if !h.filled(reopenPercent) {
		m.closeGap(h)
	}
	return nil
}

// sweepWebhook does a step of the work that is too large for the command that causes it.
func (m *Machine) sweepWebhook(op *pb.SweepWebhook) (*pb.Result, error) {
	h, at := m.hooks.find(op.Id)
	if h == nil {
		return refusal.New(pb.Code_WEBHOOK_NOT_FOUND, "%s", op.Id), nil
	}
	h.dirty = true
	for end := min(h.Head, h.Swept+webhookSweep); h.Swept < end; h.Swept++ {
		m.tx.Batch.Delete(store.Webhooks, eventKey(h.Id, h.Swept))
	}
	if len(h.Periods) > 0 && h.Periods[0].Number == op.Period {
		if err := m.queueVisits(h); err != nil {
			return nil, err
		}
	}
	if h.Deleted && h.Swept == h.Head && len(h.Periods) == 0 {
		m.tx.Batch.Delete(store.Webhooks, webhookKey(webhookRows, h.Id))
		m.hooks.all, m.hooks.unpublished = slices.Delete(m.hooks.all, at, at+1), true
	}
	return &pb.Result{}, nil
}

// WebhookEvents returns up to limit events from the head of a webhook's queue. It stops once their rows have
// maxBytes. It may return none if the head has moved since Webhooks returned h.
func (m *Machine) WebhookEvents(h *pb.Webhook, limit, maxBytes int) (events []*pb.WebhookEvent, err error) {
	var failed error
	err = m.db.Scan(store.Webhooks, eventKey(h.Id, h.Head), eventKey(h.Id, min(h.Tail, h.Head+uint64(limit))), func(key, value []byte) bool {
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
