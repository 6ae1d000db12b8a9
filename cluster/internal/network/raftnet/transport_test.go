package raftnet

import (
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux/muxtest"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// The embedding must preserve the interfaces that raft looks for with type assertions.
var (
	_ raft.Transport   = (*Transport)(nil)
	_ raft.WithPreVote = (*Transport)(nil)
	_ raft.WithClose   = (*Transport)(nil)
)

func TestTransportHeartbeatsTakeTheConsumer(t *testing.T) {
	check.Leaks(t)
	w := muxtest.Start(t, muxtest.TCP{}, "127.0.0.1:0")
	tr := newTransport(w.RaftLayer(), hclog.NewNullLogger(), 5*time.Second)
	defer tr.Close()
	var asTransport raft.Transport = tr // as raft calls it
	asTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		t.Error("heartbeat took the fast path")
		rpc.Respond(&raft.AppendEntriesResponse{}, nil)
	})
	go func() {
		for {
			select {
			case rpc := <-tr.Consumer():
				rpc.Respond(&raft.AppendEntriesResponse{Term: 7}, nil)
			case <-t.Context().Done():
				return
			}
		}
	}()
	heartbeat := &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: 3, ID: []byte("n"), Addr: []byte("n:1")},
		Term:      7,
	}
	var resp raft.AppendEntriesResponse
	if err := tr.AppendEntries("127.0.0.1:0", tr.LocalAddr(), heartbeat, &resp); err != nil || resp.Term != 7 {
		t.Fatalf("got %+v, %v; want Term = 7 and no error", resp, err)
	}
	if _, err := tr.AppendEntriesPipeline("127.0.0.1:0", tr.LocalAddr()); err != raft.ErrPipelineReplicationNotSupported {
		t.Fatalf("one RPC in flight, and still a pipeline: got %v; want ErrPipelineReplicationNotSupported",
			err)
	}
	w.Close()
}

func TestTransportSeeksNoElection(t *testing.T) {
	check.Leaks(t)
	w := muxtest.Start(t, muxtest.TCP{}, "127.0.0.1:0")
	tr := newTransport(w.RaftLayer(), hclog.NewNullLogger(), 5*time.Second)
	defer tr.Close()
	defer w.Close()
	tr.avoidsLeadership.Store(new(func() bool { return true }))
	go func() {
		select {
		case rpc := <-tr.Consumer():
			t.Error("asked for a vote")
			rpc.Respond(&raft.RequestPreVoteResponse{Granted: true}, nil)
		case <-t.Context().Done():
		}
	}()
	response := raft.RequestPreVoteResponse{}
	var asTransport raft.WithPreVote = tr // as raft calls it
	err := asTransport.RequestPreVote("n", tr.LocalAddr(), &raft.RequestPreVoteRequest{Term: 7}, &response)
	if err != nil || response.Granted || response.Term != 7 {
		t.Fatalf("got %+v, %v; want Granted = false, Term = 7 and no error", response, err)
	}
}

// A follower waits for disk space before it stores a new term. Meanwhile the transport does not
// accumulate requests whose senders have given up.
func TestTransportForgetsWhatWasGivenUp(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		r := newRig(t, rigConfig{timeout: Timeout, tune: rarely})
		defer r.stop()
		leader := r.leader(time.Minute)
		full, other := r.others(leader)[0], r.others(leader)[1]
		full.stable.Full.Store(-1)
		if err := leader.raft.LeadershipTransferToServer(raft.ServerID(other.id), raft.ServerAddress(other.id)).Error(); err != nil {
			t.Fatal(err)
		}
		<-time.After(5 * time.Minute)
		if open := full.wire.Connections(); open > 4*poolSize {
			t.Errorf("%d connections are open after five minutes, want at most %v",
				open, 4*poolSize)
		}
		full.stable.Full.Store(0)
		if _, err := r.converged(time.Minute); err != nil {
			t.Error(err)
		}
	})
}
