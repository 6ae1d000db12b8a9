package webhooks

import (
	"encoding/binary"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// A webhook that wants visits sums them in one row for each link and period. When the period is
// over, the leader proposes SweepWebhook until all these rows have become events.

const (
	linksPerEvent = 250
	// maxPeriods limits the periods that wait for the leader. Beyond it, the last one gets longer.
	maxPeriods = 8
)

func periodKey(id string, period uint64, link string) []byte {
	return append(binary.BigEndian.AppendUint64(rowKey(visitRows, id), period), link...)
}

// CountVisits adds visits of a link to the current period of the webhooks that want them.
func (t *Table) CountVisits(link string, add *pb.Visits) {
	for _, h := range t.all {
		if add.Visits == 0 || !h.wants(pb.WebhookEvent_VISITS, link) {
			continue
		}
		key, row := periodKey(h.Id, h.openPeriod(t.tx.State.Clock), link), &pb.WebhookVisits{}
		t.tx.Get(store.Webhooks, key, row)
		row.Visits += add.Visits
		row.Bots += add.Bots
		t.tx.Put(store.Webhooks, key, row)
	}
}

// openPeriod returns the number of the period that takes visits now. It starts one if necessary.
func (h *webhook) openPeriod(now int64) uint64 {
	from := now - now%h.Interval
	to := from + h.Interval
	if n := len(h.Periods); n > 0 {
		last := h.Periods[n-1]
		if last.Next == "" &&
			last.From <= from &&
			to <= last.To &&
			(last.To-last.From == h.Interval || n == maxPeriods) {
			return last.Number
		}

		if n == maxPeriods {
			last.From = min(last.From, from)
			last.To = max(last.To, to)
			h.dirty = true
			return last.Number
		}
	}

	h.PeriodCount++
	h.Periods, h.dirty = append(h.Periods, &pb.WebhookPeriod{Number: h.PeriodCount, From: from, To: to}), true
	return h.PeriodCount
}

// queueVisits turns the next rows of the oldest period into an event.
func (t *Table) queueVisits(h *webhook) {
	p := h.Periods[0]
	event := &pb.WebhookEvent{Type: pb.WebhookEvent_VISITS, From: p.From, To: p.To}
	from, to := periodKey(h.Id, p.Number, p.Next), periodKey(h.Id, p.Number+1, "")
	p.Next = ""
	t.tx.Batch.Scan(store.Webhooks, from, to, func(key, value []byte) bool {
		link := string(key[len(to):])
		if len(event.Visits) == linksPerEvent {
			p.Next = link
			return false
		}
		row := &pb.WebhookVisits{}
		ok := t.tx.Decode(value, row)
		row.Key, event.Visits = link, append(event.Visits, row)
		t.tx.Batch.Delete(store.Webhooks, key)
		return ok
	})

	if p.Next == "" {
		h.Periods = h.Periods[1:]
	}
	if !h.Deleted {
		t.offerEvent(h, event)
	}
}
