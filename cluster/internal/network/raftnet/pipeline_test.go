package raftnet

import (
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func commands(term uint64, indexes ...uint64) (entries []*raft.Log) {
	for _, index := range indexes {
		entries = append(entries, &raft.Log{Index: index, Term: term, Type: raft.LogCommand})
	}
	return entries
}

// pipeRig is the transport of a leader in term 3. The test plays its raft, and its only peer.
type pipeRig struct {
	*Transport
	t         *testing.T
	committed atomic.Uint64 // 0: it no longer leads
	removed   atomic.Bool
}

var (
	accepts = raft.RPCResponse{Response: &raft.AppendEntriesResponse{Term: 3, Success: true}}
	refuses = raft.RPCResponse{Response: &raft.AppendEntriesResponse{Term: 3}}
)

// withPipeline runs a test after the peer has accepted entry 5.
func withPipeline(t *testing.T, roundTrip time.Duration, test func(r *pipeRig)) {
	check.Bubble(t, func(t *testing.T) {
		layer := &lossyLayer{conns: make(chan net.Conn)}
		layer.lost.Store(true)
		r := &pipeRig{Transport: New(layer, hclog.NewNullLogger()), t: t}
		defer r.Close()
		r.committed.Store(4)
		r.commit.Store(new(func(uint64) uint64 { return r.committed.Load() }))
		r.unreachable.wanted.Store(new(func(raft.ServerID, uint64) bool { return !r.removed.Load() }))
		acked := r.ask(5)
		time.Sleep(roundTrip)
		r.receive(accepts, 5)
		r.wantAcked(acked, 5)
		test(r)
	})
}

// ask has raft send entries. The result is the last one that the peer has accepted, or 0.
func (r *pipeRig) ask(indexes ...uint64) <-chan uint64 {
	acked := make(chan uint64, 1)
	go func() {
		defer close(acked)
		request, response := &raft.AppendEntriesRequest{
			Term:         3,
			PrevLogEntry: indexes[0] - 1,
			PrevLogTerm:  3,
			Entries:      commands(3, indexes...),
		}, &raft.AppendEntriesResponse{}
		if r.AppendEntries("peer", "there", request, response) == nil && response.Success {
			acked <- request.Entries[len(request.Entries)-1].Index
		}
	}()
	synctest.Wait()
	return acked
}

func (r *pipeRig) wantAcked(acked <-chan uint64, want uint64) {
	r.t.Helper()
	select {
	case got := <-acked:
		if got != want {
			r.t.Errorf("raft hears that the peer has %d, want %d", got, want)
		}
	default:
		r.t.Fatalf("raft still waits to hear of %d", want)
	}
}

// receive answers the next append, which must have these entries.
func (r *pipeRig) receive(answer raft.RPCResponse, indexes ...uint64) *raft.AppendEntriesRequest {
	r.t.Helper()
	rpc := <-r.Consumer()
	request := rpc.Command.(*raft.AppendEntriesRequest)
	if !slices.EqualFunc(request.Entries, indexes, func(e *raft.Log, i uint64) bool { return e.Index == i }) ||
		len(indexes) > 0 && request.PrevLogEntry != indexes[0]-1 || request.PrevLogTerm != 3 {
		r.t.Errorf("the peer receives %+v, want entries %v", request, indexes)
	}
	rpc.RespChan <- answer
	synctest.Wait()
	return request
}

func (r *pipeRig) inFlight() int {
	r.pipelines.mu.Lock()
	defer r.pipelines.mu.Unlock()
	if p := r.pipelines.peers["peer"]; p != nil {
		return len(p.calls)
	}
	return 0
}

func TestPipelineCountsOnlyWhatIsAcknowledged(t *testing.T) {
	withPipeline(t, 40*time.Millisecond, func(r *pipeRig) {
		r.storing(commands(3, 6, 7))
		r.storing(commands(3, 8))
		acked := r.ask(6, 7, 8)
		if r.inFlight() != 2 || len(acked) > 0 {
			r.t.Fatalf("%d appends in flight, %d answers for raft; want 2 and 0",
				r.inFlight(), len(acked))
		}
		r.receive(accepts, 6, 7)
		r.wantAcked(acked, 7) // without waiting for 8
		r.receive(accepts, 8)
		r.wantAcked(r.ask(8), 8)
	})
}

func TestPipelineToANearPeerCombinesEntries(t *testing.T) {
	withPipeline(t, 0, func(r *pipeRig) {
		for index := range uint64(4) {
			r.storing(commands(3, 6+index))
		}
		r.receive(accepts, 6)
		r.receive(accepts, 7, 8, 9)
	})
}

func TestPipelineIsBounded(t *testing.T) {
	withPipeline(t, time.Second, func(r *pipeRig) {
		for index := range uint64(10_000) {
			r.storing(commands(3, 6+index))
			r.pipelines.confirm([]raft.Server{{ID: "peer"}})
		}
		if n := r.inFlight(); n <= pace.MaxOverlap || n >= maxCalls || len(r.pipelines.tail) > tailBytes/entryOverhead {
			r.t.Errorf("%d appends in flight, %d entries kept; want more than %v, less than %v and at most %v",
				n, len(r.pipelines.tail), pace.MaxOverlap, maxCalls, tailBytes/entryOverhead)
		}
	})
}

// A peer that refuses an append may have lost earlier entries too.
func TestPipelineLeavesARefusalToRaft(t *testing.T) {
	for _, answer := range []raft.RPCResponse{refuses, {Response: &raft.AppendEntriesResponse{Term: 4}}} {
		withPipeline(t, 40*time.Millisecond, func(r *pipeRig) {
			r.storing(commands(3, 6))
			r.storing(commands(3, 7))
			acked := r.ask(6, 7)
			r.receive(answer, 6)
			r.storing(commands(3, 8))
			r.receive(answer, 7)
			r.receive(answer, 6, 7)
			r.wantAcked(acked, 0)
			acked = r.ask(5, 6)
			r.receive(accepts, 5, 6)
			r.wantAcked(acked, 6)
			r.receive(accepts, 7, 8)
		})
	}
}

func TestPipelineBeginsAnewAfterAnError(t *testing.T) {
	withPipeline(t, 0, func(r *pipeRig) {
		r.storing(commands(3, 6))
		acked := r.ask(6)
		r.receive(raft.RPCResponse{Response: accepts.Response, Error: errors.New("failed")}, 6)
		r.receive(refuses, 6)
		r.wantAcked(acked, 0)
	})
}

func TestPipelineSendsNothingElse(t *testing.T) {
	members := commands(3, 6, 7)
	members[0].Type = raft.LogConfiguration
	for name, store := range map[string]func(*pipeRig){
		"a gap":          func(r *pipeRig) { r.storing(commands(3, 7)) },
		"the same again": func(r *pipeRig) { r.storing(commands(3, 5)) },
		"a later term":   func(r *pipeRig) { r.storing(commands(4, 6)) },
		"a member list":  func(r *pipeRig) { r.storing(members) },
		"as a follower": func(r *pipeRig) {
			r.committed.Store(0)
			r.storing(commands(3, 6))
			r.SendCommit("peer")
		},
		"after a removal": func(r *pipeRig) {
			r.removed.Store(true)
			r.storing(commands(3, 6))
		},
		"after resigning": func(r *pipeRig) {
			r.Mute(3)
			r.storing(commands(3, 6))
		},
		"an earlier term": func(r *pipeRig) {
			go r.AppendEntries("peer", "there", &raft.AppendEntriesRequest{Term: 2, Entries: commands(2, 1)}, &raft.AppendEntriesResponse{})
		},
	} {
		withPipeline(t, 0, func(r *pipeRig) {
			store(r)
			synctest.Wait()
			if r.inFlight() > 0 {
				r.t.Errorf("%s: sent", name)
			}
		})
	}
}

func TestPipelineTellsACommitOnce(t *testing.T) {
	withPipeline(t, 0, func(r *pipeRig) {
		r.storing(commands(3, 6))
		r.committed.Store(6)
		r.SendCommit("peer")
		r.receive(accepts, 6)
		if told := r.receive(accepts); told.LeaderCommitIndex != 6 || told.PrevLogEntry != 6 {
			r.t.Errorf("told with %+v, want LeaderCommitIndex = 6 and PrevLogEntry = 6", told)
		}
		r.SendCommit("peer")
		r.committed.Store(9) // which the peer lacks
		r.SendCommit("peer")
		if r.inFlight() > 0 {
			r.t.Error("told again")
		}
	})
}
