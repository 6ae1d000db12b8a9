package refmodel

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	clockDoubt   = 2 * minute
	setClockWork = 10_000 // reading a link costs 1
	rewritten    = 10     // rewriting a row costs this much
)

// setClock treats timestamps later than the current entry as if they were the entry's time.
func (m *Model) setClock(op *pb.SetClock) *pb.Result {
	now := m.time
	if op.Time < now-clockDoubt || op.Time > now+clockDoubt {
		return code(pb.Code_CLOCKS_DIFFER)
	}

	r := &pb.Result{Next: max(op.From, "\x00")}
	records := len(m.Records)
	m.sweepRecords(m.sweepBy(), setClockWork/rewritten)
	if r.Count = uint64(records - len(m.Records)); r.Count == setClockWork/rewritten {
		return r
	}

	m.State.Clock = now
	m.State.DueBy = min(m.State.DueBy, now)
	m.State.DueNext = min(m.State.DueNext, now)
	r.Count = 0
	left := setClockWork
	may := func() bool {
		if left <= 0 {
			return false
		}
		left -= rewritten
		r.Count++
		return true
	}

	for _, id := range slices.Sorted(maps.Keys(m.Sessions)) {
		row := m.Sessions[id].Row
		if max(row.LastSeen, row.IdleSince) > m.minute() && may() {
			row.LastSeen, row.IdleSince = min(row.LastSeen, m.minute()), min(row.IdleSince, m.minute())
		}
	}

	for _, id := range slices.Sorted(maps.Keys(m.Tokens)) {
		if t := m.Tokens[id]; t.CreatedAt > now && may() {
			m.Tokens[id] = proto.CloneOf(t)
			m.Tokens[id].CreatedAt = now
			if t.ExpiresAt != 0 {
				m.Tokens[id].ExpiresAt = now + t.ExpiresAt - t.CreatedAt
			}
		}
	}

	if m.Staged != nil {
		m.Staged.Row.Time = min(m.Staged.Row.Time, now)
	}

	for i, e := range m.expiring {
		if e.at > now+idempotencyKept && may() {
			m.expiring[i].at, m.Records[e.key].Expires = now+idempotencyKept, now+idempotencyKept
		}
	}

	slices.SortFunc(m.expiring, expiry.compare)
	for _, s := range m.Spaces {
		for i, run := range s.returned {
			if run.until > now+quarantine && may() {
				s.returned[i].until = now + quarantine
			}
		}
		slices.SortFunc(s.returned, returnedRun.compare)
	}

	if left <= 0 {
		return r
	}

	r.Next = ""
	for _, key := range slices.Sorted(maps.Keys(m.Links)) {
		switch {
		case key < op.From:
			continue
		case left <= 0:
			r.Next = key
			return r
		}
		if link := m.Links[key]; link.DeletedAt == 0 && max(link.CreatedAt, link.UpdatedAt) > now && may() {
			m.Links[key] = stampedAt(link, now)
		}
		left--
	}

	return r
}

// stampedAt returns a copy of the link without timestamps after now. It keeps the expiry,
// unless that is a TTL: a whole number of seconds after a timestamp, but not itself a whole
// second.
func stampedAt(link *pb.Link, now int64) *pb.Link {
	to := proto.CloneOf(link)
	to.CreatedAt, to.UpdatedAt = min(link.CreatedAt, now), min(link.UpdatedAt, now)
	for _, stamp := range []int64{link.CreatedAt, link.UpdatedAt} {
		if stamp > now &&
			link.ExpiresAt > stamp &&
			link.ExpiresAt%second != 0 &&
			link.ExpiresAt%second == stamp%second {
			to.ExpiresAt = now + link.ExpiresAt - stamp
		}
	}
	return to
}

// dueBy returns the time up to which expired links are deleted. Since version 3, the clock must
// have been past it for an hour.
func (m *Model) dueBy() int64 {
	s := m.State
	if s.Version < 3 {
		return s.Clock
	}
	if s.Clock-s.DueNext >= hour {
		s.DueBy, s.DueNext = s.DueNext, s.Clock
	}
	return s.DueBy
}

// sweepBy returns the time up to which expired tokens and records are deleted without need.
func (m *Model) sweepBy() int64 {
	if m.since(7) {
		return m.State.DueBy
	}
	return m.State.Clock
}

// now returns the time by which tokens and records expire.
func (m *Model) now() int64 {
	if m.since(7) {
		return m.time
	}
	return m.State.Clock
}

// estimateReissued covers the records that expired at least an hour ago: their keys may have
// left a quarantine.
func (m *Model) estimateReissued() {
	switch next := slices.IndexFunc(m.expiring, func(e expiry) bool { return e.at > m.State.Clock-hour }); {
	case next > 0:
		m.State.ReissuedTo = m.Records[m.expiring[next].key].Result.Index - 1
	case next < 0 && len(m.expiring) > 0:
		m.State.ReissuedTo = m.index - 1
	}
}
