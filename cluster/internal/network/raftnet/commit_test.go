package raftnet

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog/logtest"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A follower may only commit entries that it has compared with the leader's log: at most the
// index of the last new entry (Raft, figure 2). Hashicorp's raft commits up to the leader's
// commit index or the end of the follower's log. Both may be beyond the entries that were sent,
// because the leader chooses these before replication backs off, and the commit index
// afterwards. So a deposed leader that comes back at this moment applies an entry of its own
// that was never committed.
func TestRaftFollowerCommitsOnlyWhatItWasSent(t *testing.T) {
	rounds := 5
	if testing.Short() {
		rounds = 1
	}
	for range rounds {
		if err := staleCommit(t, false); err != nil {
			t.Fatal(err)
		}
	}
}

// The control, like TestRaftPausedLeaderDivergesWithTheFastPath: it shows the error with raft's
// own transport.
func TestRaftFollowerCommitsItsOwnOnRaftsTransport(t *testing.T) {
	for range 20 {
		if err := staleCommit(t, true); errors.Is(err, errAppliedAnother) {
			t.Log(err)
			return
		}
	}
	t.Error("no uncommitted entry was applied in 20 rounds with raft's own transport")
}

var errAppliedAnother = errors.New("the machines have applied different entries")

// staleCommit lets the deposed leader come back while the replication of its successor sleeps.
// That has chosen its entries before the successor stored its first one, which takes two
// seconds here.
func staleCommit(t *testing.T, bare bool) (err error) {
	check.Bubble(t, func(t *testing.T) {
		r := newRig(t, rigConfig{
			timeout: 2 * time.Second,
			bare:    bare,
			tune: func(c *raft.Config) {
				c.CommitTimeout = 10 * time.Millisecond // so replication backs off nearly all the time
			},
		})
		defer func() {
			if stuck := r.stop(); stuck != nil {
				err = errors.Join(err, fmt.Errorf("not stopped: %v", stuck))
			}
		}()
		old := r.leader(10 * time.Second)
		for i := range 5 {
			old.raft.Apply(fmt.Appendf(nil, "before/%d", i), time.Second).Error()
		}
		if _, err = r.converged(10 * time.Second); err != nil {
			return
		}
		gates := map[*rigNode]chan struct{}{}
		for _, n := range r.others(old) {
			gates[n] = make(chan struct{})
			n.disk.Plan(logtest.Fault{Gate: gates[n]})
		}
		r.net.Down(old.id)
		old.raft.Apply([]byte("nobody else has this"), time.Second)
		next := r.successor(old)
		for n, gate := range gates {
			if n != next {
				close(gate)
			}
		}
		<-time.After(2 * time.Second)
		close(gates[next])
		for i := range 5 {
			if err = next.raft.Apply(fmt.Appendf(nil, "after/%d", i), time.Second).Error(); err != nil {
				return
			}
		}
		r.net.Up(old.id)
		if _, err = r.converged(20 * time.Second); err != nil {
			err = fmt.Errorf("%w: %v", errAppliedAnother, err)
		}
	})
	return err
}

func (r *rig) others(than *rigNode) (others []*rigNode) {
	for _, n := range r.nodes {
		if n != than {
			others = append(others, n)
		}
	}
	return others
}

// successor waits until another node considers itself the leader.
func (r *rig) successor(old *rigNode) (next *rigNode) {
	check.AwaitTrue(r.t, "a successor", func() bool {
		for _, n := range r.others(old) {
			if n.raft.State() == raft.Leader {
				next = n
			}
		}
		return next != nil
	})
	return next
}
