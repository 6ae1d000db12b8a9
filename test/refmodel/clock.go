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
	again := max(op.From, "\x00")

	// Records that have expired must be gone before the clock goes back.
	records := len(m.Records)
	m.sweepRecords(m.sweepBy(), setClockWork/rewritten)
	if swept := uint64(records - len(m.Records)); swept == setClockWork/rewritten {
		return &pb.Result{Count: swept, Next: again}
	}

	m.State.Clock = now
	m.State.DueBy = min(m.State.DueBy, now)
	m.State.DueNext = min(m.State.DueNext, now)
	if m.Staged != nil {
		m.Staged.Row.Time = min(m.Staged.Row.Time, now)
	}

	work := &clockWork{left: setClockWork}
	m.restampSessions(work)
	m.restampTokens(work)
	m.restampRecords(work)
	m.restampQuarantine(work)
	if work.left <= 0 {
		return &pb.Result{Count: work.rows, Next: again}
	}

	next := m.restampLinks(work, op.From)
	return &pb.Result{Count: work.rows, Next: next}
}

// clockWork limits what one SetClock does.
type clockWork struct {
	left int
	rows uint64 // how many were rewritten
}

// spend pays for rewriting a row. It returns false if nothing is left.
func (w *clockWork) spend() bool {
	if w.left <= 0 {
		return false
	}
	w.left -= rewritten
	w.rows++
	return true
}

func (m *Model) restampSessions(work *clockWork) {
	now := m.minute()
	for _, id := range slices.Sorted(maps.Keys(m.Sessions)) {
		row := m.Sessions[id].Row
		if max(row.LastSeen, row.IdleSince) > now && work.spend() {
			row.LastSeen = min(row.LastSeen, now)
			row.IdleSince = min(row.IdleSince, now)
		}
	}
}

func (m *Model) restampTokens(work *clockWork) {
	for _, id := range slices.Sorted(maps.Keys(m.Tokens)) {
		old := m.Tokens[id]
		if old.CreatedAt > m.time && work.spend() {
			t := proto.CloneOf(old)
			t.CreatedAt = m.time
			if old.ExpiresAt != 0 {
				t.ExpiresAt = m.time + old.ExpiresAt - old.CreatedAt
			}
			m.Tokens[id] = t
		}
	}
}

func (m *Model) restampRecords(work *clockWork) {
	latest := m.time + idempotencyKept
	for i, e := range m.expiring {
		if e.at > latest && work.spend() {
			m.expiring[i].at = latest
			m.Records[e.key].Expires = latest
		}
	}
	slices.SortFunc(m.expiring, expiry.compare)
}

func (m *Model) restampQuarantine(work *clockWork) {
	latest := m.time + quarantine
	for _, s := range m.Spaces {
		for i, run := range s.returned {
			if run.until > latest && work.spend() {
				s.returned[i].until = latest
			}
		}
		slices.SortFunc(s.returned, returnedRun.compare)
	}
}

// restampLinks returns the key at which the next command continues, or "" after the last link.
func (m *Model) restampLinks(work *clockWork, from string) (next string) {
	for _, key := range slices.Sorted(maps.Keys(m.Links)) {
		if key < from {
			continue
		}
		if work.left <= 0 {
			return key
		}

		link := m.Links[key]
		if link.DeletedAt == 0 && max(link.CreatedAt, link.UpdatedAt) > m.time && work.spend() {
			m.Links[key] = stampedAt(link, m.time)
		}
		work.left--
	}
	return ""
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

// dueBy returns the time up to which expired links are deleted. Since command set 3, the clock must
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
