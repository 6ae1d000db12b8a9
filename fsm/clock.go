package fsm

import (
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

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
// after the clock has moved on for a while, see dueBy.

const (
	// clockDoubt is the largest accepted difference between the clocks of the leader and of the caller.
	clockDoubt = 2 * time.Minute
	// setClockWork limits the work of one SetClock: reading a link costs 1, rewriting
	// a row costs rewrittenRow.
	setClockWork = 10_000
	rewrittenRow = 10
	// dueAfter is how far the clock must have moved on before expired links are deleted.
	dueAfter = time.Hour
)

// dueBy returns the time that decides which expired links are deleted. The clock reached it at least dueAfter
// ago, so no link is lost when the clock is wrong for a moment.
func (m *Machine) dueBy() int64 {
	s := m.state
	if !m.uses(3) {
		return s.Clock
	}
	if s.Clock >= s.DueNext+dueAfter.Milliseconds() {
		s.DueBy, s.DueNext = s.DueNext, s.Clock
	}
	return s.DueBy
}

// sweepBy returns the time that decides which expired tokens and idempotency records are deleted.
func (m *Machine) sweepBy() int64 {
	if m.uses(7) {
		return m.state.DueBy
	}
	return m.state.Clock
}

// now returns the time that decides whether tokens and idempotency records are valid. It is that of the entry, which
// is right again as soon as the leader's clock is.
func (m *Machine) now() int64 {
	if m.uses(7) {
		return m.entry.time
	}
	return m.state.Clock
}

func (m *Machine) setClock(op *pb.SetClock) (*pb.Result, error) {
	now := m.entry.time
	if doubt := clockDoubt.Milliseconds(); op.Time < now-doubt || op.Time > now+doubt {
		return refuse(pb.Code_CLOCKS_DIFFER, "it is %s by the leader's clock, %s by that of who asks",
			time.UnixMilli(now).UTC().Format(time.RFC3339), time.UnixMilli(op.Time).UTC().Format(time.RFC3339)), nil
	}
	next := max(op.From, "\x00") // lower than the key of any link
	// A record that was due for deletion stays expired. Before version 7, nothing else kept a repeated
	// request from getting keys that have been issued to another caller since.
	const most = setClockWork / rewrittenRow
	records := m.state.IdempotencyRecords
	m.sweepIdempotency(m.sweepBy(), most)
	if gone := records - m.state.IdempotencyRecords; gone == most { // there may be more
		return &pb.Result{Count: gone, Next: next}, nil
	}
	m.state.Clock, m.state.DueBy, m.state.DueNext = now, min(m.state.DueBy, now), min(m.state.DueNext, now)
	r := &restamping{m: m, now: now, left: setClockWork}
	r.sessions()
	r.tokens()
	r.webhooks()
	if m.staged != nil && m.staged.Time > now {
		m.staged.Time = now
		m.put(store.Meta, stagedRow, m.staged)
	}
	if err := r.records(); err != nil {
		return nil, err
	}
	for _, s := range m.spaces {
		r.quarantine(s)
	}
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

func (r *restamping) sessions() {
	minute := r.m.minute()
	for _, id := range slices.Sorted(maps.Keys(r.m.sessions)) {
		s := r.m.sessions[id]
		if (s.row.LastSeen > minute || s.row.IdleSince > minute) && r.spend() {
			s.row.LastSeen, s.row.IdleSince = min(s.row.LastSeen, minute), min(s.row.IdleSince, minute)
			r.m.changed(s)
		}
	}
}

func (r *restamping) tokens() {
	for _, id := range slices.Sorted(maps.Keys(r.m.tokens)) {
		row := r.m.tokens[id]
		if row.CreatedAt > r.now && r.spend() {
			row = proto.CloneOf(row)
			if row.ExpiresAt != 0 {
				row.ExpiresAt -= row.CreatedAt - r.now
			}
			row.CreatedAt = r.now
			r.m.put(store.Tokens, []byte(id), row)
			r.m.tokens[id] = row
			r.m.unpublished = true
		}
	}
}

// webhooks leaves the queued events as they are, because a receiver may have seen them. The leader ends periods
// that lie too far ahead.
func (r *restamping) webhooks() {
	overlap := r.now + MaxWebhookOverlap.Milliseconds()
	for _, h := range r.m.hooks.all {
		if (max(h.CreatedAt, h.Oldest, h.DeliveredAt, h.ErrorAt) > r.now || h.OldSecretUntil > overlap) && r.spend() {
			for _, stamp := range []*int64{&h.CreatedAt, &h.Oldest, &h.DeliveredAt, &h.ErrorAt} {
				*stamp = min(*stamp, r.now)
			}
			h.OldSecretUntil, h.dirty = min(h.OldSecretUntil, overlap), true
		}
	}
}

// records corrects the idempotency records that would be kept for longer than a new one.
func (r *restamping) records() error {
	latest := r.now + IdempotencyKept.Milliseconds()
	for _, row := range r.rows(store.IdempotencyExpiry, timeKey(latest+1, nil), nil) {
		key, record := row.key[8:], &pb.IdempotencyRecord{}
		if _, err := r.m.getRow(store.Idempotency, key, record); err != nil {
			return err
		}
		record.ExpiresAt = latest
		r.m.put(store.Idempotency, key, record)
		r.m.batch.Delete(store.IdempotencyExpiry, row.key)
		r.m.batch.Put(store.IdempotencyExpiry, timeKey(latest, key), nil)
	}
	return nil
}

// quarantine corrects the returned keys that would wait for longer than new ones.
func (r *restamping) quarantine(s *space) {
	latest := r.now + Quarantine.Milliseconds()
	for _, row := range r.rows(store.Quarantine, quarantineKey(s.row.Id, latest+1, 0), spaceKey(s.row.Id+1)) {
		r.m.batch.Delete(store.Quarantine, row.key)
		r.m.batch.Put(store.Quarantine, quarantineKey(s.row.Id, latest, binary.BigEndian.Uint64(row.key[12:])), row.value)
	}
}

type keyedRow struct{ key, value []byte }

// rows returns the rows of a range, as many as the command may still rewrite.
func (r *restamping) rows(t store.Table, from, to []byte) (rows []keyedRow) {
	r.m.batch.Scan(t, from, to, func(key, value []byte) bool {
		ok := r.spend()
		if ok {
			rows = append(rows, keyedRow{slices.Clone(key), slices.Clone(value)})
		}
		return ok
	})
	return rows
}

// links corrects links, starting at a key. It returns the key to continue at, or "" at the end.
func (r *restamping) links(from string) (next string, err error) {
	type change struct {
		key       string
		old, link *pb.Link
	}
	var changes []change
	r.m.batch.Scan(store.Links, []byte(from), nil, func(key, value []byte) bool {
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
		r.m.relist(c.key, c.old, c.link)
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
