package swarm

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// A cut delays all connections of a link alike. If a single one stalls, its sender gives up and tries another,
// and the first message arrives after the second has had its effect.

// message is a kind of raft's requests or answers.
type message string

const (
	appendRequest   message = "an append"
	voteRequest     message = "a request for a vote"
	snapshotRequest message = "a snapshot"
	timeoutRequest  message = "a transfer of leadership"
	preVoteRequest  message = "a request for a pre-vote"
	voteAnswer      message = "an answer to a candidate"
)

// requests are in the order of their first bytes (net_transport.go in hashicorp/raft).
var requests = []message{appendRequest, voteRequest, snapshotRequest, timeoutRequest, preVoteRequest}

var messages = append(slices.Clone(requests), voteAnswer)

// messageIn returns the message with which a write begins, or "". A request is its type and a map of
// MessagePack. An answer is the text of an error and such a map.
func messageIn(data []byte) message {
	const fixMap, emptyText = 0x80, 0xa0

	switch {
	case len(data) < 2 || data[1]&0xf0 != fixMap:
		return ""
	case int(data[0]) < len(requests):
		return requests[data[0]]
	case data[0] == emptyText && bytes.Contains(data, []byte("Granted")):
		return voteAnswer
	}
	return ""
}

// beginsPreVote reports whether a write is a request of a candidate. A pre-vote without a sender only opens a
// connection.
func beginsPreVote(data []byte) bool {
	return messageIn(data) == preVoteRequest && bytes.Contains(data, []byte(clusterPort))
}

// lateShare returns how many of these messages are late, in a plan that has late ones.
func (m message) lateShare() float64 {
	switch m {
	case appendRequest:
		return 0.003
	case snapshotRequest, timeoutRequest:
		return 0.6
	}
	return 0.15
}

// raftTimeout is when raft gives up on a request. Waiting for that takes much CPU time, so most stalls instead
// break the connection for the sender.
const raftTimeout = 5 * time.Second

// stalls decides which connections stall. It is safe for concurrent use.
type stalls struct {
	plan   plan
	record *record

	mu       sync.Mutex
	random   *rand.Rand
	isActive bool
	pending  map[string]int // by machine, how many of its next writes stall
	lastDue  time.Time

	// nextPreVote is closed when a node begins a pre-vote. Some transfers of leadership arrive only then,
	// because a TimeoutNow changes how a candidate treats the appends of its leader.
	nextPreVote chan struct{}
}

func newStalls(p plan, r *record) *stalls {
	return &stalls{
		plan:    p,
		record:  r,
		random:  rand.New(rand.NewPCG(p.seed, 2)),
		pending: map[string]int{},

		nextPreVote: make(chan struct{}),
	}
}

// watch lets the connections of a process stall.
func (s *stalls) watch(machine string, host *memnet.Host) {
	host.StallWrites(func(data []byte) memnet.Stall {
		if beginsPreVote(data) {
			s.releaseTransfers()
		}
		return s.draw(machine, messageIn(data))
	})
}

// releaseTransfers delivers the transfers of leadership that wait for a pre-vote.
func (s *stalls) releaseTransfers() {
	s.mu.Lock()
	defer s.mu.Unlock()

	close(s.nextPreVote)
	s.nextPreVote = make(chan struct{})
}

func (s *stalls) begin() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isActive = true
}

// end prevents further stalls, and returns how long it takes until the last message has had its effect.
func (s *stalls) end() time.Duration {
	defer s.releaseTransfers()
	s.mu.Lock()
	defer s.mu.Unlock()

	s.isActive = false
	return max(time.Until(s.lastDue), 0) + s.plan.heartbeat
}

// hit stalls the next few writes of a machine, whatever they are.
func (s *stalls) hit(machine string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending[machine] = 1 + s.random.IntN(4)
}

// draw decides whether a write stalls its connection.
func (s *stalls) draw(machine string, m message) memnet.Stall {
	s.mu.Lock()
	defer s.mu.Unlock()

	switch {
	case !s.isActive:
		return memnet.Stall{}
	case s.pending[machine] > 0:
		s.pending[machine]--
		m = "a write"
	case s.random.Float64() >= s.plan.late[m]:
		return memnet.Stall{}
	}

	stall := memnet.Stall{
		Length: spread(s.random, s.plan.heartbeat/2, 8*s.plan.heartbeat),
		Breaks: s.random.IntN(3) > 0,
	}
	if s.plan.hasLongStalls && !stall.Breaks {
		stall.Length += raftTimeout
	}
	if m == timeoutRequest && stall.Breaks && s.random.IntN(2) == 0 {
		s.record.note("  %s of %s waits for a pre-vote", m, machine)
		stall.Until = s.nextPreVote
	}
	if due := time.Now().Add(stall.Length); due.After(s.lastDue) {
		s.lastDue = due
	}

	s.record.note("  %s of %s is late by %s; the sender sees a reset: %t", m, machine, stall.Length, stall.Breaks)
	s.record.count("late: " + string(m))
	return stall
}
