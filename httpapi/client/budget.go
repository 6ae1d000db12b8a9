package client

import (
	"container/list"
	"context"
	"math"
	"sync"
	"time"
)

// The package comment explains the budgets. The clients for Python and TypeScript use the same numbers.
const (
	minCalls   = 4
	baseCalls  = 8
	minHedges  = 1
	baseHedges = 4
	minDials   = 1
	baseDials  = 4
	maxSlots   = 1024

	// growth is how many slots one success earns at most. A budget can reach maxSlots in three round trips.
	growth = 5

	// An operation counts as taking at least one of these times; see limits.
	shortPath = 20 * time.Millisecond
	longPath  = 100 * time.Millisecond

	// If no operation has been as quick as the fastest one for fastestMemory, the path may have become
	// longer. But the nodes may also be overloaded, so a budget then assumes at most longPath.
	fastestMemory = time.Minute
)

// A budget limits how many operations run at a time. The limit is the sum of base and earned.
type budget struct {
	minBase, maxBase int

	mu      sync.Mutex
	running int
	waiting list.List // of *slot, the oldest first
	emptyAt time.Time // when a request has last found waiting empty

	// base is halved by a failure, and grows by one with a success. Calls with short timeouts end
	// quickly, so even a few from each client could keep a cluster overloaded.
	base int

	// earned is the number of successes within the horizon, at their current rate. The horizon is
	// growth times fastest, so operations spend little time in the queues of the nodes. Each success
	// earns horizon/latency slots, which decay with the time constant latency.
	earned   float64
	earnedAt time.Time
	latency  time.Duration // of the latest success

	fastest   time.Duration // of the successes; 0 before the first
	fastestAt time.Time
}

func newBudget(minBase, maxBase int) *budget {
	return &budget{minBase: minBase, maxBase: maxBase, base: maxBase, latency: shortPath}
}

// An outcome is what an operation means for its budget.
type outcome int

const (
	neutral outcome = iota
	success
	refused // a success whose latency says nothing, because a node may refuse at once
	failure
)

func successIf(hasSucceeded bool) outcome {
	if hasSucceeded {
		return success
	}
	return failure
}

// limits bound what the success of an operation earns.
type limits struct {
	minLatency time.Duration // shortPath or longPath
	maxHorizon time.Duration
}

// A slot is the right to run one operation, or the request for that right.
type slot struct {
	granted chan struct{} // closed when the operation may start

	budget      *budget
	ctx         context.Context
	limits      limits
	requestedAt time.Time
	queued      *list.Element // nil once the slot is granted
	grantedAt   time.Time
	isReleased  bool
}

// request returns a slot for an operation that ends with ctx. The caller must release it, whether
// it was granted or not.
func (b *budget) request(ctx context.Context, l limits) *slot {
	b.mu.Lock()
	defer b.mu.Unlock()

	s := &slot{
		granted:     make(chan struct{}),
		budget:      b,
		ctx:         ctx,
		limits:      l,
		requestedAt: time.Now(),
	}
	if b.waiting.Len() == 0 {
		b.emptyAt = s.requestedAt
	}

	s.queued = b.waiting.PushBack(s)
	b.grant()
	return s
}

// grant starts the waiting operations that fit. No timer needs to call it: an operation only waits
// while others run, and the limit only rises when one of those ends.
func (b *budget) grant() {
	limit := min(b.base+int(b.earnedNow()), maxSlots)
	for b.running < limit && b.waiting.Len() > 0 {
		s := b.waiting.Remove(b.next()).(*slot)
		s.queued = nil
		s.grantedAt = time.Now()
		b.running++
		close(s.granted)
	}
}

// next returns the oldest request, unless that has spent half of its time in a backlog which has
// lasted for all of it. Then it returns the newest, or every operation would stay slow or start too late.
func (b *budget) next() *list.Element {
	oldest := b.waiting.Front().Value.(*slot)
	left := timeLeft(oldest.ctx)
	waited := time.Since(oldest.requestedAt)

	if waited > left && time.Since(b.emptyAt) > waited+left {
		return b.waiting.Back()
	}
	return b.waiting.Front()
}

func (b *budget) earnedNow() float64 {
	return b.earned * math.Exp(-float64(time.Since(b.earnedAt))/float64(b.latency))
}

// record adjusts the limit to an operation that has ended.
func (b *budget) record(s *slot, o outcome) {
	took := max(time.Since(s.grantedAt), s.limits.minLatency)
	b.earned = b.earnedNow()
	b.earnedAt = time.Now()

	switch o {
	case success:
		b.noteLatency(took)
		fallthrough
	case refused:
		b.base = min(b.base+1, b.maxBase)
		b.earned += float64(b.horizon(s.limits)) / float64(took)
		b.latency = took
	case failure:
		b.base = max(b.base/2, b.minBase)
		b.earned = max(b.earned-1, 0)
	}
}

// horizon is at least twice the fastest latency, or the budget could not grow.
func (b *budget) horizon(l limits) time.Duration {
	usual := growth * max(b.fastest, l.minLatency)
	return max(min(usual, l.maxHorizon), 2*b.fastest)
}

func (b *budget) noteLatency(took time.Duration) {
	switch {
	case b.fastest == 0 || took <= b.fastest:
		b.fastest = took
		b.fastestAt = time.Now()
	case time.Since(b.fastestAt) > fastestMemory:
		b.fastest = max(b.fastest, min(took, longPath))
	}
}

// isAtMinimum reports whether failures have reduced the base as far as they can.
func (b *budget) isAtMinimum() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.base == b.minBase
}

// await reports whether the slot is granted before its context ends, and within limit.
func (s *slot) await(limit time.Duration) bool {
	select {
	case <-s.granted:
		return true
	default:
	}

	select {
	case <-s.granted:
		return s.ctx.Err() == nil
	case <-s.ctx.Done():
	case <-time.After(limit):
	}
	return false
}

// release ends the operation, or withdraws the request. Only its first call has an effect.
func (s *slot) release(o outcome) {
	b := s.budget
	b.mu.Lock()
	defer b.mu.Unlock()

	switch {
	case s.isReleased:
	case s.queued != nil:
		b.waiting.Remove(s.queued)
	default:
		b.running--
		b.record(s, o)
		b.grant()
	}
	s.isReleased = true
}
