package raftnet

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// heldLog blocks the reader of one entry until open is closed.
type heldLog struct {
	raft.LogStore
	at         atomic.Uint64 // 0: none
	held, open chan struct{}
}

func (l *heldLog) GetLog(index uint64, entry *raft.Log) error {
	if index > 0 && l.at.CompareAndSwap(index, 0) {
		close(l.held)
		<-l.open
	}
	return l.LogStore.GetLog(index, entry)
}

// A leader reads an append from its log in two steps: first the predecessor, then the entries. If
// it is deposed in between, its log gets other entries. A peer that does not know the new term
// yet must not receive these as successors of the old predecessor.
func TestRaftDeposedLeaderSendsNoTornLog(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var logs []*heldLog
		r := newRig(t, rigConfig{
			nodes:   "abcde",
			timeout: 2 * time.Second,
			tune: func(c *raft.Config) {
				c.CommitTimeout = 10 * time.Millisecond
				if c.LocalID == "a" { // it stays leader for a while
					setTimeouts(c, 20*time.Second)
				}
			},
			log: func(log raft.LogStore) raft.LogStore {
				logs = append(logs, &heldLog{LogStore: log, held: make(chan struct{}), open: make(chan struct{})})
				return logs[len(logs)-1]
			},
		})
		defer r.stop()
		a, b := r.lead("a"), r.nodes[1]
		a.raft.Apply([]byte("all have it"), time.Second).Error()
		if _, err := r.converged(10 * time.Second); err != nil {
			t.Fatal(err)
		}
		for _, other := range "cde" {
			r.net.CutBoth("a", string(other))
			r.net.CutBoth("b", string(other))
		}
		a.raft.Apply([]byte("a and b have it"), time.Second)
		<-time.After(100 * time.Millisecond)
		r.net.Down("b")
		has, _ := b.guard.LastIndex()
		a.raft.Apply([]byte("a has it"), time.Second)
		<-time.After(500 * time.Millisecond) // its old connections have failed; requests to the others have not timed out yet
		logs[0].at.Store(has + 1)
		<-logs[0].held // the predecessor is read
		next := r.leader(10*time.Second, "a", "b")
		for i := range 3 {
			next.raft.Apply(fmt.Appendf(nil, "instead/%d", i), time.Second).Error()
		}
		for _, other := range "cde" {
			r.net.HealBoth("a", string(other))
		}
		for a.fsm.digest() != next.fsm.digest() {
			<-time.After(10 * time.Millisecond)
		}
		r.net.Up("b")
		close(logs[0].open)
		<-time.After(time.Second)
		if err := r.logMatching(); err != nil {
			t.Error(err)
		}
		for _, other := range "cde" {
			r.net.HealBoth("b", string(other))
		}
		if _, err := r.converged(time.Minute); err != nil {
			t.Error(err)
		}
	})
}
