package keys

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func TestP1_NoKeyTwiceAcrossLeaderKills(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		l, keys := harness.NewLoad(t, c), harness.NewKeyring(t)
		for _, id := range c.Up() {
			keys.TakeThrough(l, id)
		}
		l.Progress(100)
		for _, f := range harness.Faults {
			t.Log(f.Name)
			f.Run(t, c, func() { l.Progress(50) })
			l.Progress(50)
		}
		l.End()
		for _, id := range c.Up() {
			keys.Add("the end", harness.List(harness.MustTake(t, c.Node(id), 10))...)
		}
		c.WaitEqual(t)
		t.Logf("%d keys", keys.Count())
	})
}

// A deposed leader that is elected again must not use the keys of its old buffer. It takes keys
// from leases of its new term.
func TestP1_ReelectedLeaderNeverUsesItsOldBuffer(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		keys := harness.NewKeyring(t)
		a := c.WaitLeader()
		before := harness.List(harness.MustTake(t, c.Node(a), 5))
		keys.Add("first term", before...)
		oldTerm := leaseOf(t, c.Node(a), before[0]).Term

		c.Isolate(a)
		b := c.WaitLeaderOther(a)
		keys.Add("between", harness.List(harness.MustTake(t, c.Node(b), 5))...)
		c.Heal()
		c.TransferTo(t, a)

		var after []string
		for range 30 { // in requests that the old buffer could answer without a new lease
			after = append(after, harness.List(harness.MustTake(t, c.Node(a), 50))...)
		}
		keys.Add("second term", after...)
		for _, key := range after {
			row := leaseOf(t, c.Node(a), key)
			if row.Term <= oldTerm || row.Node != a {
				t.Fatalf("key %s belongs to a lease of %s in term %d; %s led in term %d before", key, row.Node, row.Term, a, oldTerm)
			}
		}
	})
}

func leaseOf(t *testing.T, n *cluster.Node, key string) *pb.Used {
	t.Helper()
	state, err := n.Key(harness.Patient(t), cluster.Linearizable, "", key)
	if err != nil || state.Row == nil {
		t.Fatalf("key %s: got %+v, %v; want Row set and no error", key, state, err)
	}
	return state.Row
}

func TestP1_NoKeyTwiceAcrossARestartOfAll(t *testing.T) {
	t.Parallel()
	for _, how := range []struct {
		name string
		down func(*harness.Cluster, string)
	}{{"killed", (*harness.Cluster).Kill}, {"stopped", (*harness.Cluster).Stop}} {
		t.Run(how.name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, 3, nil)
				keys := harness.NewKeyring(t)
				ids := c.Up()
				for round := range 3 {
					for _, id := range ids {
						keys.Add(id, harness.List(harness.MustTake(t, c.Node(id), 100))...)
					}
					if round == 2 {
						break
					}
					for _, id := range ids {
						how.down(c, id)
					}
					for _, id := range ids {
						c.Restart(id)
					}
				}
				if keys.Count() != 900 {
					t.Fatalf("%d keys, want 900", keys.Count())
				}
				c.WaitEqual(t)
			})
		})
	}
}
