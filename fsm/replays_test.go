package fsm

import (
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestAReplayReadsTheRowOfItsGrantsOnce(t *testing.T) {
	const count = 500

	d := newDriver(t)
	var excluded []string
	for i := range uint64(count) {
		excluded = append(excluded, d.key(digits, 2*i+1))
	}
	d.ok(cmd(&pb.ExcludeKeys{Keyspace: digits, Keys: excluded, Term: d.term}))
	d.ok(generate(digits, 2*count))

	request := direct(digits, count)
	stored := d.ok(request)
	stored.Replayed = true
	check.Equal(t, len(stored.Grants), count)

	replay := func() pb.Code { return check.Must(d.m.CheckReplay(request, stored)).Code }
	check.Equal(t, replay(), pb.Code_OK)
	check.Less(t, testing.AllocsPerRun(3, func() { replay() }), count/2)

	// A return splits the row.
	d.ok(returnKeys(d.receiptOf(digits, stored), d.keysOf(digits, stored)[count/2]))
	check.Equal(t, replay(), pb.Code_NOT_RETURNABLE)
}

// The caller may never have received the stored keys, so a replay would give the loser's keys to a second caller.
func TestP1_ARetryGetsNoKeysThatTheLoserHasReported(t *testing.T) {
	w, _ := twoSides(t)
	w.both(generate(digits, 100))
	request := direct(digits, 10)
	stored := w.both(request)
	stored.Replayed = true

	replay := func() pb.Code { return check.Must(w.m.CheckReplay(request, stored)).Code }
	end := stored.Grants[0].From + 10
	w.report(foreignKeys(w.lastLength(digits), end, end+5))
	check.Equal(t, replay(), pb.Code_OK)

	w.report(foreignKeys(w.lastLength(digits), end-1, end))
	check.Equal(t, replay(), pb.Code_NOT_RETURNABLE)
}

func TestP1_ARetryGetsNoLinkWhoseKeyTheLoserHasReported(t *testing.T) {
	w, _ := twoSides(t)
	w.both(generate(digits, 100))
	grant := w.both(lease(digits, 10)).Grants[0]
	request := w.generated(digits, grant.Lease, grant.From)
	stored := w.both(request)
	stored.Replayed = true

	replay := func() pb.Code { return check.Must(w.m.CheckReplay(request, stored)).Code }
	w.report(foreignKeys(w.lastLength(digits), grant.From+1, grant.From+5))
	check.Equal(t, replay(), pb.Code_OK)

	w.report(foreignKeys(w.lastLength(digits), grant.From, grant.From+1))
	check.Equal(t, replay(), pb.Code_NOT_RETURNABLE)
}
