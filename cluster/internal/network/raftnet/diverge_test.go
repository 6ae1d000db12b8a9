package raftnet

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog/logtest"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A deposed leader must not write entries with its successor's term (raft#695). In each round the
// leader is unreachable for 3 to 10 seconds, while writes queue up:
//
//  1. The other nodes elect a new leader.
//  2. The old leader is reachable again. It receives a heartbeat first, because replication to it
//     backs off for longer.
//  3. It receives the queued writes.
//
// With raft's fast path, the heartbeat raises the term on a goroutine of the transport while
// the main loop waits inside the leader's loop, and the next write gets the new term. A paused
// process does not notice the end of its lease. Virtual time cannot pause a single process, so
// the test makes the leader's lease longer than the pause.
const divergeRounds = 20

// Raft handles heartbeats outside its main loop, so logs can diverge (raft#695). kgs passes heartbeats through the
// main loop.
func TestRaftPausedLeaderDoesNotDiverge(t *testing.T) {
	rounds := uint64(divergeRounds)
	if testing.Short() {
		rounds = 3
	}
	for seed := range rounds {
		if err := pausedLeader(t, seed, false); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}

// The control: the same rounds with raft's own transport show the divergence. If they no longer
// do, the test above proves nothing.
func TestRaftPausedLeaderDivergesWithTheFastPath(t *testing.T) {
	for seed := range uint64(divergeRounds) {
		if err := pausedLeader(t, seed, true); errors.Is(err, errDiverged) {
			t.Logf("seed %d: %v", seed, err)
			return
		}
	}
	t.Errorf("no divergence in %d rounds with raft's own transport", divergeRounds)
}

// pausedLeader runs one round and compares all logs and machines.
func pausedLeader(t *testing.T, seed uint64, bare bool) (err error) {
	check.Bubble(t, func(t *testing.T) {
		rng := rand.New(rand.NewPCG(seed, 695))
		r := newRig(t, rigConfig{
			timeout: 2 * time.Second,
			bare:    bare,
			tune: func(c *raft.Config) {
				if c.LocalID == "a" {
					setTimeouts(c, 20*time.Second)
				}
			},
		})
		defer func() {
			if stuck := r.stop(); stuck != nil {
				err = errors.Join(err, fmt.Errorf("not stopped: %v", stuck))
			}
		}()
		old := r.lead("a")
		for i := range 20 {
			old.raft.Apply(fmt.Appendf(nil, "before/%d", i), time.Second).Error()
		}
		if _, err = r.converged(10 * time.Second); err != nil {
			return
		}
		term := old.raft.CurrentTerm()
		r.net.Down(old.id)
		<-time.After(3*time.Second + time.Duration(rng.IntN(7000))*time.Millisecond)
		next := r.leader(10*time.Second, old.id)
		r.net.Up(old.id)
		for deadline := time.Now().Add(time.Minute); old.raft.CurrentTerm() == term && time.Now().Before(deadline); {
			<-time.After(time.Millisecond)
		}
		for i := range 1 + rng.IntN(3) {
			old.raft.Apply(fmt.Appendf(nil, "queued/%d", i), time.Second)
		}
		for i := range 1 + rng.IntN(5) {
			next.raft.Apply(fmt.Appendf(nil, "after/%d", i), time.Second)
		}
		<-time.After(time.Second)
		r.leader(20 * time.Second)
		if _, err = r.converged(30 * time.Second); err != nil { // replication has backed off
			err = errors.Join(r.logMatching(), err)
		}
	})
	return err
}

// lead makes the node the leader.
func (r *rig) lead(id string) *rigNode {
	r.t.Helper()
	for range 10 {
		n := r.leader(10 * time.Second)
		if n.id == id {
			return n
		}
		n.raft.LeadershipTransferToServer(raft.ServerID(id), raft.ServerAddress(id)).Error()
	}
	r.t.Fatalf("%s does not lead", id)
	return nil
}

var errDiverged = errors.New("two logs differ in an entry of one index and term")

// logMatching compares index, term and hash of all entries in all logs: entries with the same
// index and term must be equal, and so must their predecessors (Raft, section 5.3).
func (r *rig) logMatching() error {
	type position struct{ index, term uint64 }
	seen := map[position][sha256.Size]byte{}
	for _, n := range r.nodes {
		var before uint64 // the term of the previous entry
		for _, e := range logtest.Entries(r.t, n.guard) {
			at, sum := position{e.Index, e.Term}, sha256.Sum256(fmt.Appendf(nil, "%d %d %s", before, e.Type, e.Data))
			before = e.Term
			if other, ok := seen[at]; ok && other != sum {
				return fmt.Errorf("%w: index %d, term %d, on %s", errDiverged, e.Index, e.Term, n.id)
			}
			seen[at] = sum
		}
	}
	return nil
}
