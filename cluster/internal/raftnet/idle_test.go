package raftnet

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// idleLease is the heartbeat timeout and lease in these tests.
const idleLease = time.Second

// withIdleRig runs a test on a cluster whose appends are parked.
func withIdleRig(t *testing.T, test func(t *testing.T, r *rig, leader *rigNode)) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, rigConfig{inFlight: 1, timeout: Timeout, tune: func(c *raft.Config) {
			c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = idleLease, idleLease, idleLease
		}})
		defer r.stop()
		for _, n := range r.nodes {
			n.transport.away.wanted.Store(new(node{raft: n.raft}.replicatesTo))
		}
		leader := r.leader(time.Minute)
		<-time.After(parkLimit / 4)
		test(t, r, leader)
	})
}

func TestIdleFollowersGetOneAppendPerHeartbeat(t *testing.T) {
	withIdleRig(t, func(t *testing.T, r *rig, _ *rigNode) {
		var appends atomic.Int64
		r.follower().transport.told.Store(new(func(*raft.AppendEntriesRequest) { appends.Add(1) }))
		<-time.After(10 * idleLease)
		if n := appends.Load(); n < 50 || n > 110 {
			t.Errorf("%d appends during 50 to 100 heartbeats", n)
		}
	})
}

func TestAWriteDoesNotWaitForAParkedAppend(t *testing.T) {
	withIdleRig(t, func(t *testing.T, r *rig, leader *rigNode) {
		for _, write := range []func() raft.Future{
			func() raft.Future { return leader.raft.Apply([]byte("a"), 0) },
			func() raft.Future { return leader.raft.Apply([]byte("b"), 0) },
			func() raft.Future { return leader.raft.Barrier(0) }, // not appended in parallel
		} {
			start := time.Now()
			if err := write().Error(); err != nil || time.Since(start) > 0 {
				t.Errorf("a write took %s of virtual time: %v", time.Since(start), err)
			}
			if _, err := r.converged(20 * time.Millisecond); err != nil {
				t.Error(err)
			}
			<-time.After(parkLimit / 4)
		}
	})
}

func TestAParkedAppendDoesNotRenewTheLease(t *testing.T) {
	withIdleRig(t, func(t *testing.T, r *rig, leader *rigNode) {
		for _, n := range r.nodes {
			r.net.CutBoth(leader.id, n.id)
		}
		<-time.After(idleLease * 3 / 4)
		leader.raft.Barrier(0) // wakes the append
		<-time.After(idleLease / 3)
		if leader.raft.State() == raft.Leader {
			t.Error("a node that is cut off leads for longer than its lease")
		}
	})
}

func TestARefusedParkedAppendIsNoRefusedHeartbeat(t *testing.T) {
	withIdleRig(t, func(t *testing.T, r *rig, leader *rigNode) {
		for _, n := range r.nodes {
			var refused atomic.Bool
			n.transport.told.Store(new(func(request *raft.AppendEntriesRequest) {
				if !refused.Swap(true) {
					request.PrevLogEntry++ // as if the follower had lost its last entry
				}
			}))
		}
		if err := leader.raft.VerifyLeader().Error(); err != nil {
			t.Error(err)
		}
	})
}

// If the successor lags, raft waits for one more append to it, which may be empty.
func TestATransferDoesNotWaitForAParkedAppend(t *testing.T) {
	withIdleRig(t, func(t *testing.T, r *rig, leader *rigNode) {
		to := r.follower().id
		r.net.Delay(leader.id, to, 10*time.Millisecond)
		if err := leader.raft.Barrier(0).Error(); err != nil {
			t.Fatal(err)
		}
		defer leader.transport.StayAwake()()
		if err := leader.raft.LeadershipTransferToServer(raft.ServerID(to), raft.ServerAddress(to)).Error(); err != nil {
			t.Error(err)
		}
	})
}
