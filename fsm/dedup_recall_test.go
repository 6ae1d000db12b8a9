package fsm

import (
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// After a restart, raft replays entries that the store already contains. They have no effect, and their
// results are the stored ones.
func TestReplayedEntriesAreRecalled(t *testing.T) {
	d := newDriver(t)
	d.ok(generate(digits, 100))
	entry := d.entry(request(lease(digits, 10), 77, 1, 1), request(alias("a"), 77, 2, 1), alias("b"), request(alias("a"), 77, 3, 1))
	later := d.entry(request(lease(digits, 5), 77, 4, 2))
	results, err := d.m.Apply([]LogEntry{entry, later})
	check.NoError(t, err)
	before, at := d.digest(), d.m.db.Applied()

	for _, restart := range []bool{false, true} {
		if restart {
			d.reopen()
		}
		again, err := d.m.Apply([]LogEntry{entry, later})
		check.NoError(t, err)
		check.Equal(t, again[0][0].Code, pb.Code_OUTCOME_UNKNOWN) // acknowledged and therefore deleted
		expectResult(t, again[0][1], results[0][1])
		check.Equal(t, again[0][2].Code, pb.Code_OUTCOME_UNKNOWN) // the command has no request id
		expectResult(t, again[0][3], results[0][3])
		check.Equal(t, again[0][3].Code, pb.Code_ALIAS_TAKEN)
		expectResult(t, again[1][0], results[1][0])
		if d.digest() != before || d.m.db.Applied() != at {
			t.Fatal("a replayed entry had an effect")
		}
	}

	// A replayed entry and a new one in the same call.
	again, err := d.m.Apply([]LogEntry{later, d.entry(generate(digits, 1))})
	check.NoError(t, err)
	expectResult(t, again[0][0], results[1][0])
	check.Equal(t, again[1][0].Code, pb.Code_OK)
	check.Equal(t, d.m.Applied(), d.index)
}
