package fsm

import (
	"time"

	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/erasure"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/linktable"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// This file deals with a clock that was ahead. The state machine has its own clock, the replicated clock, which shows
// the latest time of any log entry. If a leader's clock is a year ahead, a single entry moves the replicated clock a
// year ahead. It then stands still until the real time catches up. Voucher codes and links with a visit limit expire
// too early, records that should live for an hour live for a year, and nothing is cleaned up any more.
//
// The command SetClock corrects this. It sets the clock back, and treats every timestamp later than the new time as
// if it were the new time. An admin can repeat SetClock at any time, to correct any timestamps that are still in the
// future.
//
// SetClock cannot bring back rows that were deleted because they seemed to have expired. So the state machine deletes
// links, tokens and idempotency records with a delay. It compares their expiry not with the clock, but with a reading
// of the clock that is at least an hour old (Txn.DueBy). A clock that is wrong for a moment therefore deletes nothing
// early.
//
// Two risks of a wrong clock remain. Keys that a client returned may be issued again before their waiting time is
// over. And a cluster that has the maximum number of tokens may delete tokens early.

const (
	// clockDoubt is the largest accepted difference between the clocks of the leader and of the
	// caller.
	clockDoubt = 2 * time.Minute
	// setClockWork is the linktable.Budget of one SetClock.
	setClockWork = 10_000
)

// Clock returns the replicated time. Unlike State, it does not read the store, because an
// overloaded node checks its readiness for each request that it refuses.
func (m *Machine) Clock() time.Time { return time.UnixMilli(m.clock.Load()) }

func (m *Machine) setClock(op *pb.SetClock) *pb.Result {
	now := m.tx.Time
	if doubt := clockDoubt.Milliseconds(); op.Time < now-doubt || op.Time > now+doubt {
		return refusal.New(pb.Code_CLOCKS_DIFFER, "it is %s by the leader's clock, %s by that of who asks",
			time.UnixMilli(now).UTC().Format(time.RFC3339), time.UnixMilli(op.Time).UTC().Format(time.RFC3339))
	}

	next := max(op.From, "\x00") // lower than the key of any link
	// Delete the idempotency records that are due before the clock goes back, or they would be valid again.
	// Before command set 7, a retried request could then get keys that another caller has by now.
	const most = setClockWork / linktable.RewriteCost
	records := m.tx.State.IdempotencyRecords
	m.dedup.SweepRecords(m.tx.SweepBy(), most)
	if gone := records - m.tx.State.IdempotencyRecords; gone == most { // there may be more
		return &pb.Result{Count: gone, Next: next}
	}

	state := m.tx.State
	state.Clock = now
	state.DueBy, state.DueNext = min(state.DueBy, now), min(state.DueNext, now)
	r := &linktable.Budget{Left: setClockWork}
	m.dedup.RestampSessions(r.Spend)
	m.tokens.Restamp(now, r.Spend)
	m.webhooks.Restamp(now, r.Spend)
	m.restorer.Restamp(now)
	erasure.Restamp(state, now)
	m.dedup.RestampRecords(now, r.Spend)
	m.keys.Restamp(now, r.Spend)
	if !r.IsSpent() {
		next = m.links.Restamp(op.From, now, r)
	}

	return &pb.Result{Count: r.Rewritten, Next: next}
}
