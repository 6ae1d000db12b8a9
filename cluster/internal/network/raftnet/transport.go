package raftnet

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// poolSize is the number of idle connections that raft keeps per peer, for heartbeats, votes
// and the next pipeline.
const poolSize = 4

// Timeout is the time limit of one RPC of raft.
const Timeout = 5 * time.Second

// Transport is kgs's implementation of raft.Transport. It embeds *raft.NetworkTransport, and so keeps the
// optional interfaces that raft looks for (WithPreVote and WithClose).
//
// Unlike NetworkTransport, it passes heartbeats to raft's main loop like any other request. NetworkTransport
// handles them concurrently with the main loop, which can corrupt the log. For example, the leader of term 3 is
// about to write entry 10 when a heartbeat from the new leader raises its term to 4. The old leader then writes its
// entry with term 4 (dispatchLogs), and the new leader writes a different entry 10 of term 4 (hashicorp/raft#695,
// open; reproduced with v1.7.3).
type Transport struct {
	*raft.NetworkTransport
	RoundTrips pace.RoundTrips

	raft       atomic.Pointer[raft.Raft] // nil until Attach
	writing    atomic.Bool               // raft is storing entries, a term or a vote
	heard      atomic.Pointer[time.Time] // see answerWhileWriting
	handedOver atomic.Bool               // see HandedOver
	muted      atomic.Uint64             // a term; see Mute
	forfeited  atomic.Uint64             // a term; see forfeit.go

	quorum           *readQuorum
	pipelines        *pipelines
	sender           *sender
	retention        *retention
	unreachable      *unreachablePeers
	idle             idlePeers
	followed         followed
	unmarked         sync.Map                    // peers to which an unmarked append may be in flight; see commit.go
	unmarkedAt       sync.Map                    // by peer, the time at which the last unmarked append ended
	dialedAt         sync.Map                    // by memberAddress, the time at which the newest connection was opened
	avoidsLeadership atomic.Pointer[func() bool] // this node should not start an election
	leads            atomic.Pointer[func(term uint64) bool]
	knowsCommitted   atomic.Pointer[func(term uint64) bool]
	servers          atomic.Pointer[func() []raft.Server]
	appended         atomic.Pointer[func(*raft.AppendEntriesRequest)]
	follower         atomic.Pointer[func(id string) func(index uint64)]
	snapshot         atomic.Pointer[raftlog.Position] // end of the newest snapshot; see truncate.go
	receiver         atomic.Pointer[receiver]         // nil: raft reads snapshots itself
	votersID         atomic.Pointer[func(candidate []byte, last raftlog.Position) []byte]
	electorate       atomic.Pointer[Electorate]
	commit           atomic.Pointer[func(term uint64) uint64] // see commitIn
	entry            atomic.Pointer[func(index uint64) *raft.Log]
	committedUpTo    atomic.Pointer[func() uint64]
	logEnd           atomic.Pointer[func() raftlog.Position]
	forkHooks        atomic.Pointer[Hooks] // see fork.go

	lists        storedLists // see lists.go
	onListChange func()      // may be nil

	snapshotting chan struct{} // holds a value while raft takes or installs a snapshot; see exclusive.go
	offered      atomic.Pointer[offeredSnapshot]
	pauses       chan (<-chan struct{}) // raft gets no request until the channel that is sent here is closed

	requests  chan raft.RPC
	calls     sync.WaitGroup // see Wait
	installs  sync.WaitGroup
	closeOnce sync.Once
	closed    chan struct{}
}

// New returns a transport that accepts connections on layer. Call Attach once raft runs.
func New(layer raft.StreamLayer, logger hclog.Logger) *Transport {
	return newTransport(layer, logger, Timeout)
}

// newTransport is New with another time limit, which applies to the sending of one RPC and to its
// answer. Snapshots get more time, depending on their size.
func newTransport(layer raft.StreamLayer, logger hclog.Logger, timeout time.Duration) *Transport {
	t := &Transport{
		quorum:       newReadQuorum(),
		sender:       newSender(),
		unreachable:  newUnreachablePeers(),
		requests:     make(chan raft.RPC),
		closed:       make(chan struct{}),
		snapshotting: make(chan struct{}, 1),
		pauses:       make(chan (<-chan struct{})),
	}
	t.NetworkTransport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream:          patientLayer{layer, t},
		Logger:          logger,
		MaxPool:         poolSize,
		MaxRPCsInFlight: maxCalls,
		Timeout:         timeout,
	})

	t.TimeoutScale /= 2 // raft rounds down, so a snapshot of 511 KiB would get the time for 256
	t.retention = newRetention(t.unreachable.isWanted)
	t.pipelines = newPipelines(t)
	t.installs.Go(t.receive) // starts the other goroutines of installs
	return t
}

// memberAddress returns the address in the form ID@HOST:PORT. Dialing such an address fails if a node with another
// id answers there. Raft needs that protection, because it never checks who answered: it credits each answer to the
// member that it meant to dial.
func memberAddress(id raft.ServerID, addr raft.ServerAddress) raft.ServerAddress {
	return raft.ServerAddress(mux.At(string(id), string(addr)))
}

// Consumer returns the channel from which raft takes the requests of other nodes.
func (t *Transport) Consumer() <-chan raft.RPC { return t.requests }

// waitingRequest is a request that raft has not taken yet.
type waitingRequest struct {
	raft.RPC
	since time.Time
}

// receive passes incoming requests to raft until the transport is closed. If raft has not accepted a request
// within Timeout, the sender has given up, so receive answers the request with an error. Otherwise requests
// would pile up, each holding a connection and a buffer, while raft's main loop waits for a stuck disk.
func (t *Transport) receive() {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()

	var waiting []waitingRequest
	var pause <-chan struct{} // nil unless raft deals with a snapshot
	for {
		var next waitingRequest
		var to chan<- raft.RPC // nil if nothing is waiting
		if len(waiting) > 0 && pause == nil {
			next, to = waiting[0], t.requests
			t.adjust(next.Command)
		}

		select {
		case rpc := <-t.NetworkTransport.Consumer():
			t.noteProgress(rpc.Command)
			if request, ok := rpc.Command.(*raft.InstallSnapshotRequest); ok && t.receiver.Load() != nil {
				t.installs.Go(func() { t.install(t.receiver.Load(), rpc, request) })
			} else if err := t.refuseFork(rpc.Command); err != nil {
				rpc.Respond(nil, err)
			} else if !t.answerWhileWriting(rpc) {
				if request, ok := rpc.Command.(*raft.AppendEntriesRequest); ok && !IsHeartbeat(request) {
					if appended := t.appended.Load(); appended != nil {
						(*appended)(request)
					}
					if len(request.Entries) == 0 && t.idle.timeout.Load() != 0 {
						t.stateTimeout(&rpc)
					}
				}
				if _, ok := rpc.Command.(*raft.TimeoutNowRequest); ok {
					t.handedOver.Store(true)
				}
				if request, ok := rpc.Command.(*raft.RequestVoteRequest); ok {
					nameCandidacy(request)
				}
				waiting = append(waiting, waitingRequest{rpc, time.Now()})
			}
		case pause = <-t.pauses:
		case <-pause:
			pause = nil
		case to <- next.RPC:
			waiting = slices.Delete(waiting, 0, 1)
		case <-tick.C:
			for len(waiting) > 0 && time.Since(waiting[0].since) > Timeout {
				waiting[0].giveUp()
				waiting = slices.Delete(waiting, 0, 1)
			}
		case <-t.closed:
			return
		}
	}
}

var errNotTaken = errors.New("raft did not process the request in time")

func (r waitingRequest) giveUp() {
	if r.Reader != nil {
		endRequest(r.Reader)
	}
	r.Respond(nil, errNotTaken)
}

// adjust corrects requests that raft would judge wrongly. It removes from an append what the
// snapshot contains, so that raft does not compare that with the log (see truncate.go).
func (t *Transport) adjust(request any) {
	switch r := request.(type) {
	case *raft.AppendEntriesRequest:
		// An append may refer to entries that this node's snapshot has replaced. That happens right after a
		// snapshot is installed, and when a leader resends entries that this node has already compacted. Raft would
		// look for these entries in the log, fail to find them, and reject the append.
		//
		// So remove those entries from the append, and set PrevLogEntry to 0, which turns off raft's check of
		// the previous entry. That is safe, because the snapshot is committed, and raft still compares all
		// later entries.
		if end := t.installed(); end != nil && beginsWithin(r, *end) {
			if r.Entries = slices.DeleteFunc(r.Entries, func(e *raft.Log) bool {
				return e.Index <= end.Index
			}); len(r.Entries) == 0 {
				r.LeaderCommitIndex = min(r.LeaderCommitIndex, end.Index)
			}
			r.PrevLogEntry, r.PrevLogTerm = 0, 0
		}
	case *raft.RequestVoteRequest:
		if !t.supports(r.LastLogIndex, r.LastLogTerm) {
			r.LastLogIndex, r.LastLogTerm = 0, 0 // raft refuses a shorter log
		}
		r.ID = t.asVoter(r.ID, raftlog.Position{Index: r.LastLogIndex, Term: r.LastLogTerm})
	case *raft.RequestPreVoteRequest:
		if !t.supports(r.LastLogIndex, r.LastLogTerm) {
			r.LastLogIndex, r.LastLogTerm = 0, 0
		}
		r.ID = t.asVoter(r.ID, raftlog.Position{Index: r.LastLogIndex, Term: r.LastLogTerm})
	}
}

// asVoter returns the id that raft uses to judge a candidate; see candidates.go.
func (t *Transport) asVoter(candidate []byte, last raftlog.Position) []byte {
	if id := t.votersID.Load(); id != nil {
		return (*id)(candidate, last)
	}
	return candidate
}

// Close implements raft.WithClose.
func (t *Transport) Close() error {
	t.closeOnce.Do(func() { close(t.closed) })
	t.pipelines.close()
	err := t.NetworkTransport.Close()
	t.installs.Wait() // their connections are closed now
	return err
}

// SetHeartbeatHandler ignores the handler; see Transport.
func (t *Transport) SetHeartbeatHandler(func(raft.RPC)) {}

// RequestPreVote implements raft.WithPreVote: it asks a peer whether the peer would vote for this node.
//
// If this node should not become the leader, RequestPreVote sends nothing, and tells raft that the peer said
// no. Raft offers no other way to keep a node from campaigning. The made-up answer is safe, because a node
// may always decline to be a candidate, and a pre-vote changes no state.
func (t *Transport) RequestPreVote(id raft.ServerID, target raft.ServerAddress, request *raft.RequestPreVoteRequest, response *raft.RequestPreVoteResponse) error {
	t.forgetLeader(request.Term - 1) // a pre-vote asks for the next term

	avoids := t.avoidsLeadership.Load()
	if avoids != nil && (*avoids)() || !t.MayCampaign() {
		response.Term = request.Term
		return nil // not granted
	}
	return skipStale(func() error {
		return t.NetworkTransport.RequestPreVote(id, memberAddress(id, target), request, response)
	})
}
