package raftnet

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/check"
)

// parallelRig is the leader's side of parallel appends to one peer, whose answers the test
// controls.
type parallelRig struct {
	*parallelAppend
	t    *testing.T
	sent chan *raft.AppendEntriesRequest
	done chan raft.AppendEntriesResponse // Term 0 stands for an error
}

var errAhead = errors.New("the peer cannot be reached")

func newAheadRig(t *testing.T) *parallelRig {
	r := &parallelRig{newParallelAppend(), t, make(chan *raft.AppendEntriesRequest, 9), make(chan raft.AppendEntriesResponse)}
	r.commit.Store(new(func(uint64) uint64 { return 7 }))
	r.send = func(_ raft.ServerID, _ raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
		r.sent <- args
		if *resp = <-r.done; resp.Term == 0 {
			return errAhead
		}
		return nil
	}
	return r
}

func commands(term uint64, indexes ...uint64) (entries []*raft.Log) {
	for _, index := range indexes {
		entries = append(entries, &raft.Log{Index: index, Term: term, Type: raft.LogCommand})
	}
	return entries
}

// asks returns what is left of raft's request to send entries of term 3 to the peer.
func (r *parallelRig) asks(indexes ...uint64) (left []uint64, err error) {
	request := &raft.AppendEntriesRequest{Term: 3, PrevLogEntry: indexes[0] - 1, PrevLogTerm: 3, Entries: commands(3, indexes...)}
	rest, err := r.rest("peer", request)
	if rest == nil {
		return nil, err
	}
	if first := rest.Entries[0].Index; rest.PrevLogEntry != first-1 || rest.PrevLogTerm != 3 {
		r.t.Errorf("%d follows on entry %d of term %d", first, rest.PrevLogEntry, rest.PrevLogTerm)
	}
	for _, e := range rest.Entries {
		left = append(left, e.Index)
	}
	return left, err
}

// acknowledged has raft send the entries up to last, and the peer accept them.
func (r *parallelRig) acknowledged(last uint64) {
	request := &raft.AppendEntriesRequest{Term: 3, Entries: commands(3, last)}
	if left, err := r.rest("peer", request); left != request || err != nil {
		r.t.Fatal("raft has no need to send", last, err)
	}
	r.answered("peer", "there", request, &raft.AppendEntriesResponse{Term: 3, Success: true})
}

// ends answers the call in progress.
func (r *parallelRig) ends(answer raft.AppendEntriesResponse) {
	r.done <- answer
	r.calls.Wait()
}

func (r *parallelRig) wantSent(indexes ...uint64) {
	r.t.Helper()
	select {
	case request := <-r.sent:
		var got []uint64
		for _, e := range request.Entries {
			got = append(got, e.Index)
		}
		if !slices.Equal(got, indexes) || request.PrevLogEntry != indexes[0]-1 || request.PrevLogTerm != 3 || request.Term != 3 || request.LeaderCommitIndex > 7 {
			r.t.Errorf("sent %v in %+v, want %v", got, request, indexes)
		}
	default:
		r.t.Errorf("%v was not sent", indexes)
	}
}

func (r *parallelRig) wantLeft(got []uint64, err error) func(want ...uint64) {
	return func(want ...uint64) {
		r.t.Helper()
		if err != nil || !slices.Equal(got, want) {
			r.t.Errorf("raft sends %v, %v; want %v", got, err, want)
		}
	}
}

var took = raft.AppendEntriesResponse{Term: 3, Success: true}

// begun waits until a call with these entries has started on its goroutine.
func (r *parallelRig) begun(indexes ...uint64) {
	r.t.Helper()
	request := <-r.sent
	r.sent <- request
	r.wantSent(indexes...)
}

func TestParallelAppendOfRaft(t *testing.T) {
	r := newAheadRig(t)
	r.entries(commands(3, 5)) // the peer has not acknowledged anything
	r.wantLeft(r.asks(5))(5)
	r.acknowledged(5)
	r.entries(commands(3, 6, 7))
	r.begun(6, 7)
	r.entries(commands(3, 8)) // a call is in progress
	r.ends(took)
	r.wantLeft(r.asks(6))()
	r.wantLeft(r.asks(6, 7))()
	r.wantLeft(r.asks(6, 7, 8, 9))(8, 9) // 8 was not sent yet
	r.acknowledged(9)
	r.wantLeft(r.asks(4, 5, 6, 7, 8, 9, 10))(10)
	if len(r.sent) > 0 {
		t.Errorf("sent too much: %+v", <-r.sent)
	}
}

// Raft waits for the call in progress, and gets its error.
func TestParallelAppendFails(t *testing.T) {
	for name, c := range map[string]struct {
		answer raft.AppendEntriesResponse
		left   []uint64
		err    error
	}{
		"error":      {raft.AppendEntriesResponse{}, nil, errAhead},
		"taken":      {took, nil, nil},
		"refused":    {raft.AppendEntriesResponse{Term: 3}, []uint64{6}, nil},
		"later term": {raft.AppendEntriesResponse{Term: 4}, []uint64{6}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				r := newAheadRig(t)
				r.acknowledged(5)
				r.entries(commands(3, 6))
				r.begun(6)
				time.AfterFunc(time.Second, func() { r.done <- c.answer }) // once raft waits for it
				left, err := r.asks(6)
				if !slices.Equal(left, c.left) || err != c.err {
					t.Errorf("raft sends %v, %v", left, err)
				}
				r.calls.Wait()
				if c.left != nil { // raft determines what the peer has
					r.entries(commands(3, 7))
					r.wantLeft(r.asks(3, 4))(3, 4)
				}
			})
		})
	}
}

// After a node was removed, wiped and added again within one term, it has acknowledged nothing,
// even if earlier answers in its name are still arriving.
func TestParallelAppendForgetsWithTheMembers(t *testing.T) {
	r := newAheadRig(t)
	r.acknowledged(5)
	r.entries(commands(3, 6))
	r.begun(6)
	members := commands(3, 7)
	members[0].Type = raft.LogConfiguration
	r.entries(members)
	r.ends(took)
	r.wantLeft(r.asks(6, 7))(6, 7)
	r.wantLeft(r.asks(1, 2, 3))(1, 2, 3)
}

// If this node leads again after other leaders have shortened its log, it sends followers the
// next entries of this log, regardless of how many they once had.
func TestParallelAppendBeginsAnewWithATerm(t *testing.T) {
	r := newAheadRig(t)
	r.acknowledged(100)
	r.entries(commands(3, 101))
	r.ends(took)
	noop := commands(5, 51)
	noop[0].Type = raft.LogNoop
	r.entries(noop)
	request := &raft.AppendEntriesRequest{Term: 5, PrevLogEntry: 50, PrevLogTerm: 4, Entries: noop}
	if left, err := r.rest("peer", request); left != request || err != nil {
		t.Error("raft has no need to send", left, err)
	}
	r.answered("peer", "there", request, &raft.AppendEntriesResponse{Term: 5, Success: true})
	r.entries(commands(5, 52))
	if r.peers["peer"].call == nil {
		t.Fatal("nothing was sent")
	}
	r.ends(raft.AppendEntriesResponse{Term: 5, Success: true})
}

// After a long pause, the replication of a deposed leader may request once more to send entries
// that a later leader has written to this node's log. The peer has different entries before
// them, so they must not be sent as if they followed those.
func TestParallelAppendKnowsWhatALaterLeaderReplaced(t *testing.T) {
	r := newAheadRig(t)
	r.acknowledged(5)
	r.entries(commands(3, 6, 7))
	r.ends(took)
	for _, replaced := range [][]*raft.Log{commands(4, 6, 7, 8), commands(4, 6, 7), append(commands(2, 6), commands(4, 7, 8)...)} {
		request := &raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 5, PrevLogTerm: 3, Entries: replaced}
		if left, err := r.rest("peer", request); left != request || err != nil {
			t.Errorf("%+v, %v is left of %+v", left, err, request)
		}
	}
	r.wantLeft(r.asks(6, 7, 8))(8)
}

// If a peer rejects a request, with or without entries, it may have none of the earlier
// entries.
func TestParallelAppendForgetsWhoRefuses(t *testing.T) {
	for _, entries := range [][]*raft.Log{nil, commands(3, 6)} {
		r := newAheadRig(t)
		r.acknowledged(5)
		r.answered("peer", "there", &raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 5, PrevLogTerm: 3, Entries: entries}, &raft.AppendEntriesResponse{Term: 3})
		r.wantLeft(r.asks(4, 5))(4, 5)
	}
}

func TestParallelAppendSendsNothingElse(t *testing.T) {
	noop := commands(3, 6, 7)
	noop[1].Type = raft.LogNoop
	config := commands(3, 6)
	config[0].Type = raft.LogConfiguration
	for name, entries := range map[string][]*raft.Log{
		"none": {}, "a gap": commands(3, 7), "again": commands(3, 5), "a later term": commands(4, 6), "an old term": commands(2, 6),
		"not only commands": noop, "members": config,
	} {
		r := newAheadRig(t)
		r.acknowledged(5)
		p := r.peers["peer"]
		r.entries(entries)
		r.wantLeft(r.asks(6))(6)
		if p.call != nil {
			t.Errorf("%s: sent", name)
		}
	}
	for name, commit := range map[string]*func(uint64) uint64{
		"before raft runs": nil,
		"what a leader of a later term brings back: this node leads no more": new(func(uint64) uint64 { return 0 }),
	} {
		r := newAheadRig(t)
		r.acknowledged(5)
		r.commit.Store(commit)
		r.entries(commands(3, 6))
		if r.peers["peer"].call != nil {
			t.Errorf("sent %s", name)
		}
	}
}

// The acknowledgement of an entry neither waits for later entries nor fails with them, although
// they may be in progress when raft asks.
func TestParallelAppendWaitsForNoOthers(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		r := newAheadRig(t)
		r.acknowledged(4)
		r.acknowledged(5)
		r.entries(commands(3, 6))
		r.begun(6)
		r.ends(took)
		r.entries(commands(3, 7))
		r.begun(7)
		asked := make(chan error, 1)
		go func() {
			left, err := r.asks(6)
			if left != nil {
				err = fmt.Errorf("raft sends %v", left)
			}
			asked <- err
		}()
		select {
		case err := <-asked:
			if err != nil {
				t.Error(err)
			}
		case <-time.After(time.Second):
			t.Error("entry 6, which the peer has acknowledged, waits for entry 7")
		}
		r.ends(raft.AppendEntriesResponse{}) // an error
	})
}

// Raft may send to the peer while a parallel append tells it a commit index. Run with -race.
func TestParallelAppendTellsBesideRaft(t *testing.T) {
	r := newAheadRig(t)
	r.acknowledged(8)
	r.tell("peer")
	r.acknowledged(9)
	r.ends(took)
}

// If raft has stopped sending to a peer, it is no longer a member. At most two entries may be
// sent to it.
func TestParallelAppendEndsWithRaft(t *testing.T) {
	r := newAheadRig(t)
	r.acknowledged(5)
	sent := 0
	for index := range uint64(20) {
		r.entries(commands(3, 6+index))
		if r.peers["peer"].call != nil {
			sent++
			r.ends(took)
		}
	}
	if sent > 2 {
		t.Errorf("%d entries were sent to a node that was removed", sent)
	}
}

// An answer to a request of an older term changes nothing.
func TestParallelAppendOfOlderTerms(t *testing.T) {
	r := newAheadRig(t)
	r.acknowledged(5)
	old := &raft.AppendEntriesRequest{Term: 2, Entries: commands(2, 9)}
	for _, answer := range []raft.AppendEntriesResponse{{Term: 2, Success: true}, {Term: 3}} {
		r.answered("peer", "there", old, &answer)
		if p := r.peers["peer"]; p.term != 3 || p.last != 5 {
			t.Errorf("%+v: %+v", answer, fmt.Sprint(p.term, p.last))
		}
	}
}

// tells returns the commit index that was sent to the peer, or 0 if none was.
func (r *parallelRig) tells(answer raft.AppendEntriesResponse) (commit uint64) {
	r.t.Helper()
	r.mu.Lock()
	telling := r.peers["peer"].telling
	r.mu.Unlock()
	if !telling {
		return 0
	}
	request := <-r.sent
	if len(request.Entries) != 0 || request.LeaderCommitIndex > request.PrevLogEntry || request.PrevLogTerm != 3 || request.Term != 3 {
		r.t.Errorf("told with %+v", request)
	}
	r.done <- answer
	return request.LeaderCommitIndex
}

// A peer that waits for an entry is told about its commit once, as soon as it has the entry,
// and only in this node's own term.
func TestParallelAppendTells(t *testing.T) {
	r := newAheadRig(t)
	want := func(commit uint64) {
		t.Helper()
		if got := r.tells(took); got != commit {
			t.Errorf("told %d, want %d", got, commit)
		}
		r.calls.Wait()
	}
	r.tell("peer") // an unknown peer
	r.acknowledged(6)
	want(0) // the peer does not wait
	r.tell("peer")
	want(0) // it does not have entry 7 yet
	r.acknowledged(8)
	want(7)
	r.tell("peer")
	want(0) // it knows already
	commit := uint64(8)
	r.commit.Store(new(func(term uint64) uint64 { return commit }))
	r.tell("peer")
	if got := r.tells(raft.AppendEntriesResponse{}); got != 8 { // an error
		t.Errorf("told %d", got)
	}
	r.calls.Wait()
	r.tell("peer") // the next waiting request
	want(8)
	r.acknowledged(9)
	commit = 0 // it no longer leads
	r.tell("peer")
	want(0)
}
