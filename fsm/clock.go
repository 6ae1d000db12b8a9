package fsm

import (
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// If a leader's clock is a year ahead, a single entry moves the machine's clock a year ahead, and it stays
// there: links expire too early, records that should live for an hour live for a year, and nothing is cleaned
// up any more. SetClock corrects this. It sets the clock back and treats every timestamp later than the new
// time as if it were the new time. It needs no record of what happened, so it can be repeated at any time: it
// continues where it stopped, or finds nothing to do.
//
// Deleted rows cannot be brought back. Therefore links, tokens and idempotency records are deleted only
// after the clock has moved on for a while, see Txn.DueBy.

const (
	// clockDoubt is the largest accepted difference between the clocks of the leader and of the caller.
	clockDoubt = 2 * time.Minute
	// setClockWork limits the work of one SetClock: reading a link costs 1, rewriting
	// a row costs rewrittenRow.
	setClockWork = 10_000
	rewrittenRow = 10
)

func (m *Machine) setClock(op *pb.SetClock) (*pb.Result, error) {
	now := m.tx.Time
	if doubt := clockDoubt.Milliseconds(); op.Time < now-doubt || op.Time > now+doubt {
		return refusal.New(pb.Code_CLOCKS_DIFFER, "it is %s by the leader's clock, %s by that of who asks",
			time.UnixMilli(now).UTC().Format(time.RFC3339), time.UnixMilli(op.Time).UTC().Format(time.RFC3339)), nil
	}
	next := max(op.From, "\x00") // lower than the key of any link
	// Delete the records that are due before the clock goes back, or they would be valid again. Before version 7, a
	// repeated request could then get keys that another caller has by now.
	const most = setClockWork / rewrittenRow
	records := m.tx.State.IdempotencyRecords
	m.dedup.SweepRecords(m.tx.SweepBy(), most)
	if gone := records - m.tx.State.IdempotencyRecords; gone == most { // there may be more
		return &pb.Result{Count: gone, Next: next}, nil
	}
	state := m.tx.State
	state.Clock = now
	state.DueBy, state.DueNext = min(state.DueBy, now), min(state.DueNext, now)
	r := &restamping{m: m, now: now, left: setClockWork}
	m.dedup.RestampSessions(r.spend)
	m.tokens.Restamp(now, r.spend)
	m.webhooks.Restamp(now, r.spend)
	m.restorer.Restamp(now)
	if err := m.dedup.RestampRecords(now, r.spend); err != nil {
		return nil, err
	}
	m.keys.Restamp(now, r.spend)
	if r.left > 0 {
		var err error
		if next, err = r.links(op.From); err != nil {
			return nil, err
		}
	}
	return &pb.Result{Count: r.count, Next: next}, nil
}

// restamping does the work of one SetClock.
type restamping struct {
	m     *Machine
	now   int64
	left  int
	count uint64 // rewritten rows
}

// spend reserves the cost of rewriting a row. It returns false when the command has done
// enough; the next one continues.
func (r *restamping) spend() bool {
	if r.left <= 0 {
		return false
	}
	r.left -= rewrittenRow
	r.count++
	return true
}

// links corrects links, starting at a key. It returns the key to continue at, or "" at the end.
func (r *restamping) links(from string) (next string, err error) {
	type change struct {
		key       string
		old, link *pb.Link
	}
	var changes []change
	r.m.tx.Batch.Scan(store.Links, []byte(from), nil, func(key, value []byte) bool {
		if r.left <= 0 {
			next = string(key)
			return false
		}
		old := &pb.Link{}
		if err = proto.Unmarshal(value, old); err != nil {
			return false
		}
		if link := restamped(old, r.now); link != nil && r.spend() {
			changes = append(changes, change{string(key), old, link})
		}
		r.left--
		return true
	})
	for _, c := range changes {
		if c.link.ExpiresAt != c.old.ExpiresAt {
			r.m.changeIndexes(c.key, c.old, c.link)
		}
		r.m.indexes.Update(c.key, c.old, c.link)
		r.m.putLink(LinkChanged, c.key, c.link)
	}
	return next, err
}

// restamped returns a copy of the link in which timestamps later than now are now, or nil if there are none.
// An expiry time that was set as a date stays the same. One that was set as a TTL moves with the timestamp.
// The row does not say which of the two it was, but the milliseconds do: TTLs and dates are whole seconds,
// and timestamps are not.
func restamped(link *pb.Link, now int64) *pb.Link {
	if link.DeletedAt != 0 || link.CreatedAt <= now && link.UpdatedAt <= now {
		return nil
	}
	link = proto.CloneOf(link)
	expires := link.ExpiresAt
	for _, stamp := range []*int64{&link.CreatedAt, &link.UpdatedAt} {
		if *stamp <= now {
			continue
		}
		if ttl := expires - *stamp; ttl > 0 && ttl%1000 == 0 && expires%1000 != 0 {
			link.ExpiresAt = now + ttl
		}
		*stamp = now
	}
	return link
}
