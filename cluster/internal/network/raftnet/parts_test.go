package raftnet

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux/muxtest"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// A leader sends entries of a megabyte each to a node that receives three per second. Together they take longer than
// Timeout.
func TestLargeEntriesReachASlowNode(t *testing.T) {
	const count = 20
	check.Bubble(t, func(t *testing.T) {
		net := memnet.New()
		from, to := transportOn(t, net, "a"), transportOn(t, net, "b")
		var has uint64 // the last entry that the node has
		go func() {
			for {
				var rpc raft.RPC
				select {
				case rpc = <-to.Consumer():
				case <-to.closed:
					return
				}
				request := rpc.Command.(*raft.AppendEntriesRequest)
				<-time.After(time.Duration(len(request.Entries)) * time.Second / 3)
				if request.PrevLogEntry == has {
					has += uint64(len(request.Entries))
				}
				rpc.Respond(&raft.AppendEntriesResponse{Term: request.Term, Success: request.PrevLogEntry+uint64(len(request.Entries)) == has}, nil)
			}
		}()
		var entries []*raft.Log
		for i := range uint64(count) {
			entries = append(entries, &raft.Log{Index: i + 1, Term: 3, Data: make([]byte, 1<<20)})
		}
		for next := 0; next < len(entries); {
			request := &raft.AppendEntriesRequest{
				Term:         3,
				PrevLogEntry: uint64(next),
				PrevLogTerm:  3,
				Entries:      entries[next:],
			}
			var response raft.AppendEntriesResponse
			if err := from.AppendEntries("b", "b", request, &response); err != nil ||
				!response.Success ||
				len(request.Entries) == 0 {
				t.Fatalf("after %d entries: %+v, %v", next, response, err)
			}
			next += len(request.Entries)
		}
		if has != count {
			t.Errorf("raft believes that all entries have arrived, but only %d have; want %v",
				has, count)
		}
	})
}

// Only the entries of one part are sent ahead.
func TestPipelineSendsOnePart(t *testing.T) {
	withPipeline(t, 0, func(r *pipeRig) {
		large := commands(3, 6, 7, 8)
		for _, e := range large {
			e.Data = make([]byte, partBytes/2-entryOverhead)
		}
		r.storing(large)
		r.receive(accepts, 6, 7)
		r.receive(accepts, 8)
	})
}

// If a part fails, raft learns which parts have arrived before it.
func TestPartsThatArrived(t *testing.T) {
	lost := errors.New("lost")
	for _, row := range []struct {
		fails int // the number of the failing part
		err   error
		sent  int
		ok    bool
	}{{1, lost, 4, false}, {2, lost, 1, true}, {4, lost, 3, true}, {9, lost, 4, true}, {3, nil, 4, false}} {
		request := &raft.AppendEntriesRequest{
			Term:         3,
			PrevLogEntry: 4,
			PrevLogTerm:  2,
			Entries:      commands(3, 5, 6, 7, 8),
		}
		for _, e := range request.Entries {
			e.Data = make([]byte, partBytes+1)
		}
		var response raft.AppendEntriesResponse
		part := 0
		err := inParts(request, &response, func(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
			part++
			if len(args.Entries) != 1 ||
				args.PrevLogEntry != args.Entries[0].Index-1 ||
				args.PrevLogTerm != min(uint64(part+1), 3) {
				t.Errorf("part %d: got %+v, want one entry with its predecessor's index and term",
					part, args)
			}
			resp.Term, resp.Success = 3, part != row.fails
			if part == row.fails {
				return row.err
			}
			return nil
		})
		if (err == nil && response.Success) != row.ok || len(request.Entries) != row.sent || response.Term != 3 {
			t.Errorf("part %d fails with %v: %d sent, %+v, %v", row.fails, row.err, len(request.Entries), response, err)
		}
	}
}

// transportOn returns the transport of a node. It closes with the test.
func transportOn(t *testing.T, net *memnet.Net, id string) *Transport {
	tr := newTransport(muxtest.Start(t, net.Node(id), id).RaftLayer(), hclog.NewNullLogger(), Timeout)
	t.Cleanup(func() { tr.Close() })
	return tr
}
