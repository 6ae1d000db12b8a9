package raftnet

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// a needs two votes when it begins its pre-vote, and then learns of more voters. Only b ever votes for it.
func TestACandidateWhoseListChangesDoesNotWin(t *testing.T) {
	three, four := votersNamed("a", "b", "c"), votersNamed("a", "b", "c", "d")

	for name, history := range map[string]struct {
		lists     []raft.Configuration // the log of a, in term 1
		meanwhile func(*lateCandidate)
		wins      bool
	}{
		"an append with a list": {
			lists:     []raft.Configuration{three},
			meanwhile: func(c *lateCandidate) { c.appendAfterTimeoutNow(listEntry(2, 2, four)) },
		},
		"an append that replaces a list": {
			lists:     []raft.Configuration{four, three},
			meanwhile: func(c *lateCandidate) { c.appendAfterTimeoutNow(&raft.Log{Index: 2, Term: 2}) },
		},
		"a snapshot": {
			lists:     []raft.Configuration{three},
			meanwhile: func(c *lateCandidate) { c.install(four) },
		},
		"an append that leaves the list alone": {
			lists:     []raft.Configuration{three},
			meanwhile: func(c *lateCandidate) { c.appendAfterTimeoutNow(&raft.Log{Index: 2, Term: 2}) },
			wins:      true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c := startCandidate(t, history.lists...)
				preVote := c.awaitPreVote()
				history.meanwhile(c)
				check.Equal(t, c.State(), raft.Candidate)

				grant(preVote)
				go grantAll(c.b)
				time.Sleep(candidateTimeout / 2)
				check.Equal(t, c.CurrentTerm(), 3)
				check.Equal(t, c.State() == raft.Leader, history.wins)
			})
		})
	}
}

func TestACandidateForfeitsOnlyOneElection(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := startCandidate(t, votersNamed("a", "b", "c"))
		preVote := c.awaitPreVote()
		c.install(votersNamed("a", "b", "d"))

		grant(preVote)
		go grantAll(c.b)
		check.AwaitTrue(t, "a leads", func() bool { return c.State() == raft.Leader })
		check.Equal(t, c.CurrentTerm(), 4)
	})
}

// a needs only the vote of b. After its promotion, its own vote would be enough.
func TestANonVoterAsksForNoVotes(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		list := votersNamed("a", "b")
		list.Servers[0].Suffrage = raft.Nonvoter
		c := startCandidate(t, list)

		check.NoError(t, c.b.HandOver(raft.Server{ID: "a", Address: "a"}))
		select {
		case rpc := <-c.b.Consumer():
			t.Errorf("b has got a %T, want nothing", rpc.Command)
		case <-time.After(5 * candidateTimeout): // an election, and then pre-votes
			check.Equal(t, c.State(), raft.Candidate)
		}
	})
}

// Raft's goroutine for a request may run only after the leader of that term has sent another list.
func TestALaterForfeitKeepsTheEarlierOne(t *testing.T) {
	var transport Transport
	transport.forfeited.Store(4)
	check.True(t, transport.hasForfeited(3), "the election of term 3 is forfeited")
}

const candidateTimeout = time.Second

// lateCandidate is the node a in term 2, whose leader c has fallen silent. The test plays b and c.
type lateCandidate struct {
	*raft.Raft
	t *testing.T
	b *Transport // it also carries the requests of c
}

func startCandidate(t *testing.T, lists ...raft.Configuration) *lateCandidate {
	net := memnet.New()
	a := transportOn(t, net, "a")

	store := raft.NewInmemStore()
	check.NoError(t, store.SetUint64([]byte("CurrentTerm"), 2))
	for i, list := range lists {
		check.NoError(t, store.StoreLog(listEntry(uint64(i+1), 1, list)))
	}

	cfg := raft.DefaultConfig()
	cfg.LocalID = "a"
	cfg.Logger = hclog.NewNullLogger()
	setTimeouts(cfg, candidateTimeout)

	snaps := raft.NewInmemSnapshotStore()
	machine := RestoringFSM{BatchingFSM: statelessMachine{}, Restored: func() error {
		newest, err := snaps.List()
		a.Restored(*newest[0])
		return err
	}}

	r := check.Must(raft.NewRaft(cfg, machine, a.Watch(a.ContinueAfterSnapshots(store), func() {}), store, snaps, a))
	t.Cleanup(func() { check.NoError(t, r.Shutdown().Error()) })
	a.raft.Store(r)
	a.servers.Store(new(node{raft: r}.servers))
	a.Restrict(Electorate{Self: "a", Supports: func(raftlog.Position) bool { return true }})
	return &lateCandidate{Raft: r, t: t, b: transportOn(t, net, "b")}
}

// awaitPreVote returns the pre-vote that b receives, once a has also tried to ask c. Raft asks each voter from a
// goroutine of its own. If the request to c began only after a had heard from a leader, forgetLeader would end the
// candidacy.
func (c *lateCandidate) awaitPreVote() raft.RPC {
	preVote := <-c.b.Consumer()
	synctest.Wait()
	return preVote
}

// appendAfterTimeoutNow sends entry 2. Without the TimeoutNow, the append would end the candidacy.
func (c *lateCandidate) appendAfterTimeoutNow(entry *raft.Log) {
	check.NoError(c.t, c.b.HandOver(raft.Server{ID: "a", Address: "a"}))

	request := appendFromB(entry)
	request.RPCHeader = headerOf("c", "c")

	var answer raft.AppendEntriesResponse
	check.NoError(c.t, c.b.NetworkTransport.AppendEntries("a", "a", request, &answer))
	check.True(c.t, answer.Success, "a accepts the entry")
}

func (c *lateCandidate) install(list raft.Configuration) {
	request := snapshotFromB()
	request.RPCHeader = headerOf("c", "c")
	request.Configuration = raft.EncodeConfiguration(list)
	request.ConfigurationIndex = request.LastLogIndex

	var answer raft.InstallSnapshotResponse
	check.NoError(c.t, c.b.NetworkTransport.InstallSnapshot("a", "a", request, &answer, strings.NewReader(arrivedSnapshot)))
	check.True(c.t, answer.Success, "a installs the snapshot")
}

func listEntry(index, term uint64, list raft.Configuration) *raft.Log {
	return &raft.Log{Index: index, Term: term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(list)}
}

// grantAll makes a node agree to every request, until its transport closes.
func grantAll(voter *Transport) {
	for {
		select {
		case rpc := <-voter.Consumer():
			grant(rpc)
		case <-voter.closed:
			return
		}
	}
}

func grant(rpc raft.RPC) {
	switch request := rpc.Command.(type) {
	case *raft.RequestPreVoteRequest:
		rpc.Respond(&raft.RequestPreVoteResponse{Term: request.Term, Granted: true}, nil)
	case *raft.RequestVoteRequest:
		rpc.Respond(&raft.RequestVoteResponse{Term: request.Term, Granted: true}, nil)
	case *raft.AppendEntriesRequest:
		rpc.Respond(&raft.AppendEntriesResponse{Term: request.Term, Success: true}, nil)
	}
}

// statelessMachine has no state, and takes no snapshot.
type statelessMachine struct{ raft.FSM }

func (statelessMachine) ApplyBatch(entries []*raft.Log) []any { return make([]any, len(entries)) }
func (statelessMachine) Restore(io.ReadCloser) error          { return nil }
