package raftnet

import (
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// missEntries commits small entries while c is down, and returns the leader. If newTerm is set,
// another node leads afterwards, which has the entries only in its log.
func missEntries(r *rig, count int, newTerm bool) *rigNode {
	leader := r.lead("a")
	r.net.Down("c")

	var last raft.Future
	for range count {
		last = leader.raft.Apply(make([]byte, 200), 0)
	}
	if err := last.Error(); err != nil {
		r.t.Fatal(err)
	}

	time.Sleep(2 * Timeout)
	if newTerm {
		return r.lead("b")
	}
	return leader
}

// catchUp brings c back, and returns how long it took from its first new entry to its last.
func catchUp(r *rig, leader *rigNode) time.Duration {
	c := r.nodes[2].raft
	had, want := c.LastIndex(), leader.raft.LastIndex()
	r.net.Up("c")

	start := time.Now()
	for end := start.Add(3 * time.Minute); c.LastIndex() < want; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			r.t.Fatalf("c has %d entries, want %d", c.LastIndex(), want)
		}
		if c.LastIndex() == had {
			start = time.Now()
		}
	}
	return time.Since(start)
}

func TestADistantPeerCatchesUpInFewRoundTrips(t *testing.T) {
	const roundTrip = 150 * time.Millisecond
	for name, row := range map[string]struct {
		entries int
		newTerm bool
	}{
		"from memory":            {entries: 2500},
		"more than memory holds": {entries: 12_000},
		"from an earlier term":   {entries: 2500, newTerm: true},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				r := newRig(t, rigConfig{timeout: Timeout, tune: rarely})
				defer r.stop()
				leader := missEntries(r, row.entries, row.newTerm)
				r.net.Delay(leader.id, "c", roundTrip/2)
				r.net.Delay("c", leader.id, roundTrip/2)

				if got := catchUp(r, leader) / roundTrip; got > 16 {
					t.Errorf("%d entries took %d round trips, want at most 16", row.entries, got)
				}
				if err := r.logMatching(); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// A full part would not cross this link within Timeout.
func TestAPeerCatchesUpOverANarrowLink(t *testing.T) {
	for _, newTerm := range []bool{false, true} {
		check.Bubble(t, func(t *testing.T) {
			r := newRig(t, rigConfig{timeout: Timeout, tune: rarely})
			defer r.stop()
			leader := missEntries(r, 4000, newTerm)
			r.net.Limit(leader.id, "c", 60_000)

			if got := catchUp(r, leader); got > 30*time.Second {
				t.Errorf("about 1 MB took %s at 60 kB/s, want at most 30s", got)
			}
		})
	}
}

// The entries that extend reads may be those of a later leader; see AppendEntries.
func TestALeaderThatIsDeposedWhileItExtendsSendsNothing(t *testing.T) {
	withPipeline(t, 0, func(r *pipeRig) {
		r.pipelines.mu.Lock()
		r.pipelines.peers["peer"].batch = 2 * raftBatch
		r.pipelines.mu.Unlock()

		r.leads.Store(new(func(uint64) bool { return r.committed.Load() > 0 }))
		r.entry.Store(new(func(index uint64) *raft.Log {
			r.committed.Store(0)
			return commands(4, index)[0]
		}))

		var full []uint64
		for i := range uint64(raftBatch) {
			full = append(full, 6+i)
		}
		r.wantAcked(r.ask(full...), 0)
	})
}
