package keys

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// The leader writes a lease and sends it to the followers, but no longer receives their answers. It does
// not know the outcome, and its successor commits the lease. The old leader must neither use nor release
// it, even if it leads again.
func TestP1_ALeaseOfUnknownOutcomeIsNeitherUsedNorReturned(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		keys := harness.NewKeyring(t)
		old := c.WaitLeader()
		keys.Add("before", harness.List(harness.MustTake(t, c.Node(old), 50))...)
		c.WaitEqual(t)
		synctest.Wait() // an append in flight would keep the lease from reaching the followers
		known := leases(t, c.Node(old))
		for _, other := range c.Followers(old) {
			c.Net.Cut(other, old)
		}
		keys.Add("the request that caused the lease", harness.List(harness.MustTake(t, c.Node(old), 300))...) // of 450 buffered keys

		next := c.Node(c.WaitLeaderOther(old))
		var lost []fsm.KeyRow
		for id, row := range leases(t, next) {
			if _, before := known[id]; !before && row.Used.Node == old {
				lost = append(lost, row)
			}
		}
		if len(lost) != 1 || lost[0].Used.Term != known[firstOf(known)].Used.Term {
			t.Fatalf("leases whose outcome the old leader does not know: %+v, want one; the test has proved nothing", lost)
		}
		c.Heal()
		again := c.TransferTo(t, old)
		for range 3 {
			<-time.After(20 * time.Second) // in case anything waits for the outcome
			keys.Add("later", harness.List(harness.MustTake(t, again, 1500))...)
		}
		c.Stop(old) // releases its buffered keys
		last := c.Node(c.WaitLeaderOther(old))
		keys.Add("in the end", harness.List(harness.MustTake(t, last, 3000))...)

		row, ok := leases(t, last)[lost[0].Used.Lease]
		if !ok || row.Run != lost[0].Run {
			t.Errorf("the lease changed from %+v to %+v", lost[0], row)
		}
		for key, to := range keys.All() {
			if state, err := last.Machine().Key("", key); err != nil || state.Row.Lease == lost[0].Used.Lease {
				t.Fatalf("key %s of the lost lease was issued to %q; %v", key, to, err)
			}
		}
	})
}

// leases returns the rows of used_keys by lease. In this test each lease has one row.
func leases(t *testing.T, n *cluster.Node) map[uint64]fsm.KeyRow {
	t.Helper()
	rows, err := n.Machine().KeyRows(store.UsedKeys, 1, 0, 1000)
	if err != nil {
		t.Fatal(err)
	}
	byLease := map[uint64]fsm.KeyRow{}
	for _, row := range rows {
		byLease[row.Used.Lease] = row
	}
	return byLease
}

func firstOf(m map[uint64]fsm.KeyRow) (first uint64) {
	for id := range m {
		if first == 0 || id < first {
			first = id
		}
	}
	return first
}
