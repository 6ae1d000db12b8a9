package raftnet

import (
	"sync/atomic"
	"testing"
	"time"

	metrics "github.com/hashicorp/go-metrics/compat"
	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster/internal/network/raftmetrics"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// idleLease is the heartbeat timeout and lease in these tests.
const idleLease = time.Second

// withIdleRig runs a test on a cluster whose appends are parked.
func withIdleRig(t *testing.T, test func(t *testing.T, r *rig, leader *rigNode)) {
	withTunedIdleRig(t, func(*raft.Config) {}, test)
}

// withTunedIdleRig is withIdleRig with other settings. Node c does not win the first election.
func withTunedIdleRig(t *testing.T, tune func(*raft.Config), test func(t *testing.T, r *rig, leader *rigNode)) {
	check.Bubble(t, func(t *testing.T) {
		r := newRig(t, rigConfig{timeout: Timeout, tune: func(c *raft.Config) {
			setTimeouts(c, idleLease)
			c.CommitTimeout = 10 * time.Millisecond
			tune(c)
		}})
		defer r.stop()
		for _, n := range r.nodes {
			n.transport.unreachable.wanted.Store(new(node{raft: n.raft}.replicatesTo))
			n.transport.idle.timeout.Store(int64(n.raft.ReloadableConfig().HeartbeatTimeout))
		}
		r.nodes[2].transport.avoidsLeadership.Store(new(func() bool { return true }))
		leader := r.leader(time.Minute)
		r.nodes[2].transport.avoidsLeadership.Store(nil)
		<-time.After(parkLimit / 4)
		test(t, r, leader)
	})
}

func TestIdleFollowersGetOneAppendPerHeartbeat(t *testing.T) {
	withIdleRig(t, func(t *testing.T, r *rig, _ *rigNode) {
		var appends atomic.Int64
		r.follower().transport.appended.Store(new(func(*raft.AppendEntriesRequest) { appends.Add(1) }))
		<-time.After(10 * idleLease)
		if n := appends.Load(); n < 50 || n > 110 {
			t.Errorf("%d appends during 50 to 100 heartbeats, want 50 to 110", n)
		}
	})
}

func TestAWriteDoesNotWaitForAParkedAppend(t *testing.T) {
	withIdleRig(t, func(t *testing.T, r *rig, leader *rigNode) {
		for _, write := range []func() raft.Future{
			func() raft.Future { return leader.raft.Apply([]byte("a"), 0) },
			func() raft.Future { return leader.raft.Apply([]byte("b"), 0) },
			func() raft.Future { return leader.raft.Barrier(0) },
		} {
			start := time.Now()
			if err := write().Error(); err != nil || time.Since(start) > 0 {
				t.Errorf("a write took %s of virtual time: %v; want 0 and no error",
					time.Since(start), err)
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
			n.transport.appended.Store(new(func(request *raft.AppendEntriesRequest) {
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

// longestSilence returns the longest time without contact that a follower has during a period.
func (r *rig) longestSilence(leader *rigNode, period time.Duration) (longest time.Duration) {
	for end := time.Now().Add(period); time.Now().Before(end); <-time.After(10 * time.Millisecond) {
		for _, n := range r.nodes {
			if n != leader {
				longest = max(longest, time.Since(n.raft.LastContact()))
			}
		}
	}
	return longest
}

// Raft sends heartbeats until the parked call returns. They would keep the followers from electing a leader.
func TestALeaderThatStepsDownFallsSilent(t *testing.T) {
	withIdleRig(t, func(t *testing.T, r *rig, leader *rigNode) {
		leader.transport.avoidsLeadership.Store(new(func() bool { return true }))
		// Like the end of the lease, this request changes neither the term nor the log.
		leader.transport.requests <- raft.RPC{
			Command:  &raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: leader.raft.CurrentTerm()},
			RespChan: make(chan raft.RPCResponse, 1),
		}
		if silence := r.longestSilence(leader, idleLease); silence < idleLease*3/4 {
			t.Errorf("the followers have had no contact for only %s, want at least %v",
				silence, idleLease*3/4)
		}
	})
}

// Nodes have different timeouts while an admin changes the setting on one after the other.
func TestAFollowerWithAShorterTimeoutKeepsItsLeader(t *testing.T) {
	const short = idleLease / 10
	withTunedIdleRig(t, func(c *raft.Config) {
		if c.LocalID == "c" {
			c.HeartbeatTimeout, c.LeaderLeaseTimeout = short, short
		}
	}, func(t *testing.T, r *rig, _ *rigNode) {
		for range 100 {
			<-time.After(short / 4)
			if silence := time.Since(r.nodes[2].raft.LastContact()); silence >= short {
				t.Fatalf("no contact for %s, want less than %v", silence, short)
			}
		}
	})
}

// One connection may hang while others work, for example after it has lost several packets.
func TestAFollowerKeepsItsLeaderWhileAHeartbeatHangs(t *testing.T) {
	withIdleRig(t, func(t *testing.T, r *rig, leader *rigNode) {
		var hung atomic.Bool
		leader.transport.knowsCommitted.Store(new(func(uint64) bool { // called before an append is sent
			if !hung.Swap(true) {
				<-time.After(2 * idleLease)
			}
			return true
		}))
		if silence := r.longestSilence(leader, 3*idleLease); silence >= idleLease {
			t.Errorf("no contact for %s, want less than %v", silence, idleLease)
		}
	})
}

func TestTheDurationOfAppendsExcludesParking(t *testing.T) {
	registry := prometheus.NewRegistry()
	if err := raftmetrics.Register(registry); err != nil {
		t.Fatal(err)
	}
	defer metrics.NewGlobal(&metrics.Config{}, &metrics.BlackholeSink{})
	withIdleRig(t, func(*testing.T, *rig, *rigNode) {})
	families, _ := registry.Gather()
	for _, f := range families {
		if f.GetName() == "raft_replication_append_entries_rpc_seconds" {
			if sum := f.Metric[0].Histogram.GetSampleSum(); sum > 0 {
				t.Errorf("appends took %g s on a network without delay, want 0", sum)
			}
			return
		}
	}
	t.Error("no append was measured")
}
