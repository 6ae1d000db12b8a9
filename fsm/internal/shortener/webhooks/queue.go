package webhooks

import (
	"encoding/binary"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/changelog"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/erasure"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Each webhook has a queue of events in the replicated state. The log entry that changes a link also queues
// the event, and the entry that records the delivery removes the event. Package changelog cannot serve as
// this queue, because it holds only a few megabytes and is empty after a restart.
//
// A full queue drops new events, not old events. So an abandoned webhook stops adding rows. When the queue
// has room again, it gets a gap notice: an event that stands where the dropped events would have been, and
// tells the receiver how many are missing.

const (
	// MaxBacklog and MaxBytes limit the queue of each webhook. Notices may exceed them.
	MaxBacklog = 1_000_000
	MaxBytes   = 256 << 20

	// reopenPercent is how far a full queue must drain before it takes events again. Without
	// this margin, a slow receiver would get a notice after each event.
	reopenPercent = 90
	// lostSequences is how many numbers skipLost skips if the sequence is already ahead of the
	// clock.
	lostSequences = 1_000_000_000
	// sweepStep is the number of discarded events that one command deletes.
	sweepStep = 1000
)

func eventKey(id string, position uint64) []byte {
	return binary.BigEndian.AppendUint64(rowKey(eventRows, id), position)
}

func (h *webhook) wants(kind pb.WebhookEvent_Type, link string) bool {
	return h.Types&(1<<kind) != 0 && schema.InDomain(link, h.Domain)
}

// isFilled reports whether the queue has reached this share of one of its limits.
func (h *webhook) isFilled(percent uint64) bool {
	return h.Tail-h.Head >= MaxBacklog*percent/100 || h.Bytes >= MaxBytes*percent/100
}

// QueueChange queues the change of a link for the webhooks that want it.
func (t *Table) QueueChange(kind changelog.Kind, key string, row []byte) {
	var event *pb.WebhookEvent
	for _, h := range t.all {
		if h.wants(pb.WebhookEvent_Type(kind), key) {
			if event == nil {
				event = &pb.WebhookEvent{Type: pb.WebhookEvent_Type(kind), Key: key, Link: slices.Clone(row)} // the next write reuses row
			}
			t.offerEvent(h, event)
		}
	}
}

// QueueCode queues a redemption or its undo for the webhooks that want it. Voucher codes belong to no
// domain.
func (t *Table) QueueCode(kind pb.WebhookEvent_Type, op *pb.ChangeCode, change *pb.CodeChange) {
	for _, h := range t.all {
		if h.Types&(1<<kind) != 0 {
			code := proto.CloneOf(change)
			code.Keyspace, code.Reference = op.Keyspace, op.Reference
			t.offerEvent(h, &pb.WebhookEvent{Type: kind, Code: code})
		}
	}
}

// offerEvent queues an event, or counts it as dropped.
func (t *Table) offerEvent(h *webhook, event *pb.WebhookEvent) {
	if h.Gap != nil || h.isFilled(100) {
		h.drop(1, t.tx.State.Clock, t.tx.State.Clock)
	} else {
		t.queueEvent(h, event)
	}
}

func (t *Table) queueEvent(h *webhook, event *pb.WebhookEvent) {
	h.Sequence++
	event.Sequence = h.Sequence
	event.Index = t.tx.Index
	event.Time = t.tx.State.Clock
	encoded := t.tx.Put(store.Webhooks, eventKey(h.Id, h.Tail), event)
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
func (t *Table) closeGap(h *webhook) {
	if h.Gap != nil {
		t.queueEvent(h, h.Gap)
		h.Gap = nil
	}
}

func (t *Table) discardBacklog(h *webhook) {
	if h.Head < h.Tail {
		erasure.NoteLateRemoval(t.tx, h.Oldest)
		h.drop(h.Tail-h.Head, h.Oldest, t.tx.State.Clock)
		h.Head, h.Bytes = h.Tail, 0
		t.closeGap(h)
	}
}

// skipLost makes a webhook's event numbers jump ahead after the cluster has lost its latest log entries. The
// receiver may have seen events from those entries, and would ignore new events with the same numbers.
//
// A jump by a fixed amount is not enough. If the cluster is recovered twice from the same old state, both jumps
// would land on the same number. So the number jumps to the current Unix time in microseconds, which grows faster
// than events are numbered. Until the year 2255, that time is small enough for a JSON parser to read it exactly.
func (t *Table) skipLost(h *webhook) {
	if now := uint64(max(t.tx.Time, 0)) * 1000; now > h.Sequence {
		h.Sequence = now // no higher, so that a later recovery from an older state still skips past it
	} else {
		h.Sequence += lostSequences
	}
}

// AnnounceRestore queues an event for every webhook, which says that the current log entry restores a backup.
// lostLog means that the backup is newer than the cluster's log, so some log entries were lost.
//
// A restore keeps the cluster's webhooks, as it keeps the tokens, and a backup contains no webhooks. So a
// staging cluster that restores a production backup never calls the receivers of production.
func (t *Table) AnnounceRestore(backupTime int64, lostLog bool) {
	for _, h := range t.all {
		if h.Deleted {
			continue
		}
		if lostLog {
			t.skipLost(h)
		}
		t.closeGap(h)
		t.queueEvent(h, &pb.WebhookEvent{Type: pb.WebhookEvent_RESTORED, From: backupTime})
	}
}

// AnnounceRecovery tells all receivers that the end of the log may be lost. It pauses the
// webhooks, because the recovered node may be a copy of one whose cluster still runs.
func (t *Table) AnnounceRecovery() {
	for _, h := range t.all {
		if h.Deleted {
			continue
		}
		t.skipLost(h)
		t.closeGap(h)
		t.queueEvent(h, &pb.WebhookEvent{Type: pb.WebhookEvent_RECOVERED})
		if h.Pause == pb.Webhook_RUNNING {
			h.Pause = pb.Webhook_BY_RECOVERY
		}
	}
}

// Sweep does a step of the work that is too large for the command that causes it.
func (t *Table) Sweep(op *pb.SweepWebhook) *pb.Result {
	h, at := t.find(op.Id)
	if h == nil {
		return refusal.New(pb.Code_WEBHOOK_NOT_FOUND, "%s", op.Id)
	}

	h.dirty = true
	for end := min(h.Head, h.Swept+sweepStep); h.Swept < end; h.Swept++ {
		t.tx.Batch.Delete(store.Webhooks, eventKey(h.Id, h.Swept))
	}

	if len(h.Periods) > 0 && h.Periods[0].Number == op.Period {
		t.queueVisits(h)
	}
	if h.Deleted && h.Swept == h.Head && len(h.Periods) == 0 {
		t.tx.Batch.Delete(store.Webhooks, rowKey(settingRows, h.Id))
		t.all, t.unpublished = slices.Delete(t.all, at, at+1), true
	}
	return &pb.Result{}
}
