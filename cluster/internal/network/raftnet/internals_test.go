package raftnet

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// These tests pin internals of raft that doc.go lists. They run raft without the
// transport, so a failure means that raft has changed.

func TestRaftSendsHeartbeatsWithoutIndexes(t *testing.T) {
	withBareRaft(t, func(t *testing.T, r *bareRaft) {
		r.lead()
		time.Sleep(time.Second) // raft sends empty appends, but no heartbeat is due
		check.Equal(t, r.heartbeats.Load(), 0)

		check.NoError(t, r.VerifyLeader().Error())
		time.Sleep(time.Second)
		check.Equal(t, r.heartbeats.Load(), 2)
	})
}

func TestRaftIgnoresTheLeaderField(t *testing.T) {
	withBareRaft(t, func(t *testing.T, r *bareRaft) {
		request := appendFromB()
		//lint:ignore SA1019 see IsPartial
		request.Leader = partial
		check.True(t, r.accepts(request), "raft accepts a marked append")

		addr, _ := r.LeaderWithID()
		check.Equal(t, addr, "b")
	})
}

func TestRaftCountsOnlyTheEntriesLeftInARequest(t *testing.T) {
	withBareRaft(t, func(t *testing.T, r *bareRaft) {
		r.lead()
		for range 2 * peersAccept {
			r.Apply(nil, 0)
		}
		time.Sleep(time.Second)
		check.Equal(t, r.CommitIndex(), peersAccept)
	})
}

func TestRaftComparesNoPreviousEntryAtIndexZero(t *testing.T) {
	withBareRaft(t, func(t *testing.T, r *bareRaft) {
		request := appendFromB(&raft.Log{Index: 2, Term: 2})
		request.PrevLogEntry = 0
		request.PrevLogTerm = 0
		check.True(t, r.accepts(request), "raft accepts entries without a predecessor")
		check.Equal(t, r.LastIndex(), 2)
	})
}

// If raft stored the vote by id, two candidates under the same id could both win a term.
func TestRaftAdmitsByIDAndVotesByAddress(t *testing.T) {
	withBareRaft(t, func(t *testing.T, r *bareRaft) {
		check.False(t, r.votesFor("new", "new"), "an unknown voter gets the vote")
		check.True(t, r.votesFor("b", "new"), "it gets the vote under a known id")
		check.False(t, r.votesFor("b", "b"), "the owner of that id gets a second vote")
	})
}

func TestRaftAdoptsMembersAfterStoringThem(t *testing.T) {
	withBareRaft(t, func(t *testing.T, r *bareRaft) {
		r.stored = func(entry *raft.Log) { entry.Data = raft.EncodeConfiguration(votersNamed("b", "altered")) }
		entry := &raft.Log{Index: 2, Term: 2, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(votersNamed("b"))}
		check.True(t, r.accepts(appendFromB(entry)), "raft accepts the member list")
		check.DeepEqual(t, r.GetConfiguration().Configuration(), votersNamed("b", "altered"))
	})
}

// Only b and c vote, so raft leads with three votes of seven.
func TestRaftCountsVotesByItsListBeforeThePreVote(t *testing.T) {
	withBareRaft(t, func(t *testing.T, r *bareRaft) {
		r.call(appendFromB())
		for r.State() != raft.Candidate {
			time.Sleep(time.Minute) // its timeouts are an hour
		}

		r.call(&raft.TimeoutNowRequest{RPCHeader: anonymous})
		check.True(t, r.accepts(appendFromB(listEntry(2, 2, votersNamed("a", "b", "c", "d", "e", "f", "g")))), "raft accepts the list")
		close(r.preVotes)
		synctest.Wait()
		check.Equal(t, r.State(), raft.Leader)
	})
}

func TestRaftIgnoresTermZero(t *testing.T) {
	withBareRaft(t, func(t *testing.T, r *bareRaft) {
		r.call(appendFromB())
		contact := r.LastContact()
		time.Sleep(time.Second)

		r.call(&raft.AppendEntriesRequest{RPCHeader: anonymous})
		r.call(&raft.RequestPreVoteRequest{RPCHeader: anonymous})

		_, leader := r.LeaderWithID()
		check.Equal(t, leader, "b")
		check.Equal(t, r.CurrentTerm(), 2)
		check.Equal(t, r.LastContact(), contact)
	})
}

func TestRaftStoresAVoteInThreeSteps(t *testing.T) {
	withBareRaft(t, func(t *testing.T, r *bareRaft) {
		var writes []string
		r.setting = func(key []byte) { writes = append(writes, fmt.Sprintf("%s in term %d", key, r.CurrentTerm())) }
		check.True(t, r.votesFor("b", "b"), "raft votes")
		check.DeepEqual(t, writes, []string{
			string(raftlog.CurrentTermKey) + " in term 1",
			string(raftlog.VoteTermKey) + " in term 2",
			"LastVoteCand in term 2",
		})
	})
}

func TestRaftReleasesASnapshotLast(t *testing.T) {
	withBareRaft(t, func(t *testing.T, r *bareRaft) {
		var recorded string
		r.released = func() { recorded = r.Stats()["last_snapshot_index"] }

		request := appendFromB(&raft.Log{Index: 2, Term: 2})
		request.LeaderCommitIndex = 2
		r.call(request)
		synctest.Wait()

		check.NoError(t, r.Snapshot().Error())
		check.Equal(t, recorded, "2")
	})
}

func TestRaftFillsASinkThroughReadFrom(t *testing.T) {
	withBareRaft(t, func(t *testing.T, r *bareRaft) {
		answer := r.call(snapshotFromB())
		check.True(t, answer.(*raft.InstallSnapshotResponse).Success, "raft installs a snapshot that only the sink has")
	})
}

func TestRaftContinuesAfterTheIndexInTheMetadata(t *testing.T) {
	withBareRaft(t, func(t *testing.T, r *bareRaft) {
		// The log has entry 10 and later ones, and the peers have nothing.
		r.call(snapshotFromB())
		check.NoError(t, r.log.DeleteRange(1, 1))
		var entries []*raft.Log
		for index := range uint64(10) {
			entries = append(entries, &raft.Log{Index: 10 + index, Term: 2})
		}
		request := appendFromB(entries...)
		request.PrevLogEntry = 0
		check.True(t, r.accepts(request), "raft accepts the entries")

		r.relabelTo = 15
		r.lead()
		check.AwaitTrue(t, "an append follows the snapshot", func() bool { return r.afterSnapshot.Load() > 0 })
		check.Equal(t, r.afterSnapshot.Load(), 15)
	})
}

// bareRaft is the follower a of the voters a, b and c, at term 1 and index 1. The test plays its peers.
type bareRaft struct {
	*raft.Raft
	t          *testing.T
	log        raft.LogStore
	requests   chan raft.RPC
	heartbeats atomic.Int32  // that raft has sent
	preVotes   chan struct{} // they are granted once it is closed

	stored   func(*raft.Log)  // after an entry is stored
	setting  func(key []byte) // before a term or a vote is stored
	released func()           // when raft releases its snapshot

	// If relabelTo is set, the peers need a snapshot, and its metadata gets that index on the way.
	relabelTo     uint64
	opened        *raft.SnapshotMeta
	hasSent       atomic.Bool
	afterSnapshot atomic.Uint64 // the previous entry of the first append afterwards
}

func withBareRaft(t *testing.T, test func(*testing.T, *bareRaft)) {
	check.Bubble(t, func(t *testing.T) {
		r := &bareRaft{
			t:        t,
			requests: make(chan raft.RPC),
			preVotes: make(chan struct{}),
			stored:   func(*raft.Log) {},
			setting:  func([]byte) {},
			released: func() {},
		}

		cfg := raft.DefaultConfig()
		cfg.LocalID = "a"
		cfg.Logger = hclog.NewNullLogger()
		cfg.HeartbeatTimeout = time.Hour
		cfg.ElectionTimeout = time.Hour
		cfg.LeaderLeaseTimeout = time.Hour

		_, inmem := raft.NewInmemTransport("a")
		peers := barePeers{inmem, r}
		store := bareStore{raft.NewInmemStore(), r}
		r.log = store
		snaps := bareSnapshots{raft.NewInmemSnapshotStore(), r}
		check.NoError(t, raft.BootstrapCluster(cfg, store, store, snaps, peers, votersNamed("a", "b", "c")))

		r.Raft = check.Must(raft.NewRaft(cfg, bareMachine{r}, store, store, snaps, peers))
		defer func() { check.NoError(t, r.Shutdown().Error()) }()
		test(t, r)
	})
}

// call returns raft's answer to a request. A snapshot's stream is empty, as in receiveSnapshot.
func (r *bareRaft) call(request any) any {
	r.t.Helper()
	answers := make(chan raft.RPCResponse, 1)
	r.requests <- raft.RPC{Command: request, Reader: strings.NewReader(""), RespChan: answers}

	answer := <-answers
	check.NoError(r.t, answer.Error)
	return answer.Response
}

func (r *bareRaft) lead() {
	r.call(&raft.TimeoutNowRequest{RPCHeader: anonymous})
	check.AwaitTrue(r.t, "raft leads", func() bool { return r.State() == raft.Leader })
}

func (r *bareRaft) accepts(request *raft.AppendEntriesRequest) bool {
	return r.call(request).(*raft.AppendEntriesResponse).Success
}

func (r *bareRaft) votesFor(id, addr string) bool {
	request := &raft.RequestVoteRequest{RPCHeader: headerOf(id, addr), Term: 2, LastLogIndex: 9, LastLogTerm: 1}
	return r.call(request).(*raft.RequestVoteResponse).Granted
}

func headerOf(id, addr string) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(addr)}
}

func appendFromB(entries ...*raft.Log) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{RPCHeader: headerOf("b", "b"), Term: 2, PrevLogEntry: 1, PrevLogTerm: 1, Entries: entries}
}

func snapshotFromB() *raft.InstallSnapshotRequest {
	return &raft.InstallSnapshotRequest{
		RPCHeader:       headerOf("b", "b"),
		SnapshotVersion: raft.SnapshotVersionMax,
		Term:            2,
		LastLogIndex:    9,
		LastLogTerm:     2,
		Configuration:   raft.EncodeConfiguration(votersNamed("a", "b")),
		Size:            int64(len(arrivedSnapshot)),
	}
}

func votersNamed(ids ...string) (members raft.Configuration) {
	for _, id := range ids {
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	return members
}

// peersAccept is the last index that barePeers leave in an append.
const peersAccept = 5

// barePeers accept every append after they have shortened it. b and c grant every vote.
type barePeers struct {
	*raft.InmemTransport
	hooks *bareRaft
}

func (p barePeers) Consumer() <-chan raft.RPC { return p.hooks.requests }

func (p barePeers) RequestPreVote(_ raft.ServerID, _ raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	<-p.hooks.preVotes
	*resp = raft.RequestPreVoteResponse{Term: args.Term, Granted: true}
	return nil
}

func (barePeers) RequestVote(id raft.ServerID, _ raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	*resp = raft.RequestVoteResponse{Term: args.Term, Granted: id == "b" || id == "c"}
	return nil
}

func (p barePeers) AppendEntries(_ raft.ServerID, _ raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if IsHeartbeat(args) {
		p.hooks.heartbeats.Add(1)
	} else if p.hooks.hasSent.Load() {
		p.hooks.afterSnapshot.CompareAndSwap(0, args.PrevLogEntry)
	} else if p.hooks.relabelTo > 0 {
		*resp = raft.AppendEntriesResponse{Term: args.Term, LastLog: 1}
		return nil
	}

	time.Sleep(10 * time.Millisecond) // raft offers the rest again at once
	args.Entries = slices.DeleteFunc(slices.Clone(args.Entries), func(e *raft.Log) bool { return e.Index > peersAccept })
	*resp = raft.AppendEntriesResponse{Term: args.Term, Success: true}
	return nil
}

func (p barePeers) InstallSnapshot(_ raft.ServerID, _ raft.ServerAddress, args *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, _ io.Reader) error {
	p.hooks.opened.Index = p.hooks.relabelTo
	p.hooks.hasSent.Store(true)
	*resp = raft.InstallSnapshotResponse{Term: args.Term, Success: true}
	return nil
}

type bareStore struct {
	*raft.InmemStore
	hooks *bareRaft
}

func (s bareStore) StoreLogs(entries []*raft.Log) error {
	for _, entry := range entries {
		if err := s.StoreLog(new(*entry)); err != nil {
			return err
		}
		s.hooks.stored(entry)
	}
	return nil
}

func (s bareStore) Set(key, value []byte) error {
	s.hooks.setting(key)
	return s.InmemStore.Set(key, value)
}

func (s bareStore) SetUint64(key []byte, value uint64) error {
	s.hooks.setting(key)
	return s.InmemStore.SetUint64(key, value)
}

// bareMachine has no state, and is its own snapshot.
type bareMachine struct{ hooks *bareRaft }

func (bareMachine) Apply(*raft.Log) any                   { return nil }
func (bareMachine) Restore(io.ReadCloser) error           { return nil }
func (bareMachine) Persist(raft.SnapshotSink) error       { return nil }
func (m bareMachine) Snapshot() (raft.FSMSnapshot, error) { return m, nil }
func (m bareMachine) Release()                            { m.hooks.released() }

const arrivedSnapshot = "arrived before"

// bareSnapshots has sinks that take arrivedSnapshot instead of reading their stream.
type bareSnapshots struct {
	raft.SnapshotStore
	hooks *bareRaft
}

func (s bareSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, stream, err := s.SnapshotStore.Open(id)
	s.hooks.opened = meta
	return meta, stream, err
}

func (s bareSnapshots) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64, peers raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.SnapshotStore.Create(version, index, term, members, membersIndex, peers)
	return bareSink{sink}, err
}

type bareSink struct{ raft.SnapshotSink }

func (s bareSink) ReadFrom(io.Reader) (int64, error) {
	return io.Copy(s.SnapshotSink, strings.NewReader(arrivedSnapshot))
}
