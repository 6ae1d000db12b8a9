package pace

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// MaxOverlap bounds the rounds of one kind that overlap because nodes are far apart.
const MaxOverlap = 32

// Gap returns how long a node should wait between sending two batches of requests to another node. After that time,
// the node sends the next batch even if the previous one is still unanswered (pipelining). A result of 0 means no
// pipelining: the node should wait for each answer.
//
// The time that a batch takes has two parts: roundTrip is the network's round-trip time, and work is the rest.
//
// Pipelining only helps if most of the time is spent on the network. If the batches mostly wait for disks or CPUs,
// a few large batches are faster than many small ones. For example, with 5 ms of work, Gap returns 5 ms for a round
// trip of 100 ms, and 0 for a round trip of 1 ms.
func Gap(roundTrip, work time.Duration) time.Duration {
	gap := max(work, roundTrip/(MaxOverlap*3/4), time.Millisecond)
	if gap > roundTrip/2 {
		return 0
	}
	return gap
}

// Work updates a moving average of Gap's work with a round that has ended. The average includes
// queueing, so rounds that follow each other too closely widen the gap.
func Work(average, took, roundTrip time.Duration) time.Duration {
	sample := min(max(took-roundTrip, 0), 2*roundTrip+50*time.Millisecond) // one stall must not count for long
	if average == 0 {
		return sample
	}
	return average + (sample-average)/8
}

// RoundTrips estimates the network's round trip to each peer as the quickest recent answer. The
// zero value is ready, and safe for concurrent use.
type RoundTrips struct {
	mu    sync.Mutex
	peers map[raft.ServerID]quickest
}

// quickest holds the minimum of two periods.
type quickest struct {
	previous, current time.Duration
	since             time.Time
}

const quickestPeriod = 2 * time.Second

// Observe records how long a peer took to answer.
func (r *RoundTrips) Observe(id raft.ServerID, took time.Duration) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()

	q, known := r.peers[id]
	switch {
	case !known:
		q = quickest{took, took, time.Now()}
	case time.Since(q.since) >= quickestPeriod:
		q = quickest{q.current, took, time.Now()}
	default:
		q.current = min(q.current, took)
	}

	if r.peers == nil {
		r.peers = map[raft.ServerID]quickest{}
	}
	r.peers[id] = q
}

// To returns the round trip to a peer, or 0 if it has never answered.
func (r *RoundTrips) To(id raft.ServerID) time.Duration {
	if r == nil {
		return 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	q := r.peers[id]
	return min(q.previous, q.current)
}
