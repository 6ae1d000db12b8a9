package keybuf

import (
	"errors"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/ctxlock"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

var (
	// ErrNotLeader means that the buffer is closed.
	ErrNotLeader = errors.New("not the leader")
	// ErrBusy means that the keys did not arrive before the deadline.
	ErrBusy = errors.New("busy")
)

// MaxShare limits a buffer to 1/MaxShare of its key space, because a crash loses the
// keys in the buffer.
const MaxShare = 100

// Buffer holds keys of one key space in the leader's memory, ready to be handed out. The leader has leased
// these keys, that is, reserved them with a log entry. Five rules keep keys from being issued twice or
// wasted, and requests from hanging:
//
//  1. The buffer accepts keys only from a lease that this node proposed and applied in the current term. If
//     the node cannot tell whether a lease succeeded, nobody gets its keys.
//  2. The buffer opens only after the new leader has applied all log entries of earlier terms.
//  3. When the node loses leadership, it empties the buffer before it does anything else.
//  4. Before a planned leadership transfer, a log entry marks the remaining keys as unused again.
//  5. Every wait for keys has a deadline.
type Buffer struct {
	// Encoder is for the newest tier (key length). While a key space grows, the buffer also has keys of
	// older tiers.
	Encoder Encoder
	// Leasing is held from the proposal of a lease until its keys are in the buffer.
	Leasing ctxlock.Mutex
	// RefillDue is signaled when a refill may be due. The issuer receives from it.
	RefillDue chan struct{}

	minTarget     int
	maxTarget     int
	initialTarget int // the least target once a caller has lacked keys

	mu   sync.Mutex // guards all fields below
	term uint64     // the raft term in which the buffer is open; 0 if it is closed

	// The keys that callers can take.
	chunks    chunks
	available int // the number of keys in chunks

	// The keys that are on their way into or out of the buffer.
	known         knownLease
	incoming      []keyspace.Run     // positions of a lease that are about to be added
	incomingSpace uint32             // their tier, as in Grant.Space
	loans         map[*Loan]struct{} // loans that may return keys
	onLoan        int                // the number of their keys, which the log counts as buffered
	surrendered   chunks             // see Surrender
	drained       drained            // see Drain
	leftover      *pb.Release        // see Leftover

	// The callers that wait for keys.
	wakeup       chan struct{} // closed and replaced when they should look again
	unmetRequest int           // the largest request that has lacked keys since keys last arrived
	waitsStopped bool          // see StopWaits

	// What keeps refills from happening.
	refillErr        error     // why they fail; nil if they succeed or are not needed
	exhausted        exhausted // set if they fail because the key space has no keys left
	refillsSuspended bool      // see SuspendRefills

	// The demand, and what follows from it.
	target     int
	rate       float64   // keys handed out per second, smoothed
	measuredAt time.Time // when rate was updated
	taken      uint64    // keys handed out since then
	burst      uint64    // keys handed out while the demand has stayed at or above hotRate
	hot        hotPermutation

	// The next report to the log. A key is unconfirmed if it went to another node, or to a link whose outcome
	// is unknown.
	handedOut   uint64 // keys handed out since the last report
	unconfirmed uint64 // how many of them may not have reached a client
	reportDue   bool   // see ReportSoon

	// Statistics.
	inTerm termCount // keys handed out in the latest term
	leases uint64    // leases added by this process
	total  uint64    // keys handed out by this process
}

// termCount is a number of keys that belongs to a term.
type termCount struct{ term, keys uint64 }

// New returns a closed buffer; call Open before using it.
//
// The buffer's target is the number of keys that it tries to hold. The target starts at minKeys, and follows demand
// up to maxKeys. The parameter initial lets a buffer start small and grow quickly: when a request has to wait for
// keys, the target rises at once to at least that number.
func New(encoder Encoder, initial, minKeys, maxKeys int) *Buffer {
	// A crash loses the buffered keys, so a buffer holds only a share of its key space. Even the
	// smallest key space, with half a million keys, allows a buffer of 5,000.
	share := encoder.Perm.Size() / MaxShare
	maxKeys = int(min(uint64(maxKeys), share))
	minKeys = min(minKeys, maxKeys)

	return &Buffer{
		Encoder:       encoder,
		Leasing:       ctxlock.New(),
		RefillDue:     make(chan struct{}, 1),
		minTarget:     minKeys,
		maxTarget:     maxKeys,
		initialTarget: min(initial, maxKeys),
		target:        minKeys,
		wakeup:        make(chan struct{}),
	}
}

// Inherit prepares b to replace the buffer old, which may be nil. The leader replaces a buffer after its key space
// got longer keys or was restored from a backup. Inherit copies no keys, only the statistics and the field known.
//
// That field identifies the last log entry that is known to have reserved keys for the buffer. A key that a later
// entry reserved for it counts as guessed, and cannot be used for a link. So without the field, clients could not
// use the keys that the old buffer handed out in this term.
func (b *Buffer) Inherit(old *Buffer) {
	if old == nil {
		return
	}

	old.mu.Lock()
	defer old.mu.Unlock()

	b.known = old.known
	b.leases = old.leases
	b.total = old.total
	b.rate = old.rate
	b.inTerm = old.inTerm
}

// Open makes the buffer ready for the leases of a term. The buffer begins empty. Call Open only after the
// leader has applied all log entries of earlier terms.
func (b *Buffer) Open(term uint64, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.begin(term, now)
}

// begin opens the buffer, empty. The caller holds the lock.
func (b *Buffer) begin(term uint64, now time.Time) {
	b.reset()
	b.leftover = nil
	b.term = term

	b.measuredAt = now
	b.taken = 0
	b.handedOut = 0
	b.unconfirmed = 0
	if b.inTerm.term != term {
		b.inTerm = termCount{term: term}
	}
}

// Reopen makes the buffer serve requests again after the leader paused, for example for a leadership transfer
// that then failed. If Drain closed the buffer during the pause, the buffer starts empty. Otherwise it keeps
// its keys.
func (b *Buffer) Reopen(term uint64, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term == 0 {
		b.begin(term, now)
	}
	b.waitsStopped = false
	b.requestRefill()
}

// StopWaits makes requests fail with ErrNotLeader instead of waiting for a refill. The leader calls StopWaits
// when it pauses, for example to transfer leadership, because no refill will come. Requests that find enough
// keys in the buffer still get them. Open and Reopen allow waiting again.
func (b *Buffer) StopWaits() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waitsStopped = true
	b.wake()
}

// Close empties the buffer when the leader stops serving, and wakes all waiting callers. The keys
// stay in used_keys and count as lost, unless the caller sends the Leftover to the next leader.
func (b *Buffer) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term != 0 {
		// Report only the keys that definitely reached a client as handed out. The state machine counts the
		// unconfirmed keys as lost.
		confirmed := b.handedOut - min(b.unconfirmed, b.handedOut)
		b.leftover = &pb.Release{Term: b.term, Grants: b.grants(), HandedOut: confirmed}
	}
	b.reset()
}

// Leftover returns the keys that were in the buffer when Close was called, as a command that marks them as
// unused again. A node that lost leadership sends this command to the next leader, so that the keys are not
// wasted.
//
// Leftover returns the command only once. It returns nil after that, or if the buffer has reopened since.
func (b *Buffer) Leftover() *pb.Release {
	b.mu.Lock()
	defer b.mu.Unlock()

	leftover := b.leftover
	b.leftover = nil
	return leftover
}

// drained is what Drain removed and Undrain can restore.
type drained struct {
	term   uint64
	chunks chunks
}

// Drain closes and empties the buffer while the node still leads, for example before a leadership transfer. It
// returns the keys that were left. For the statistics, it also returns how many keys the buffer has handed out
// since the leader last wrote that count to the log.
//
// The caller must write both results to the log in a Release command, which makes the remaining keys unused
// again. If that command definitely never reached the log, Undrain can put the keys back.
func (b *Buffer) Drain() (left []*pb.Grant, handedOut uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()

	left = b.grants()
	aside := drained{term: b.term, chunks: b.chunks}
	b.reset()
	b.drained = aside
	return left, b.handedOut
}

// Undrain undoes Drain: it reopens the buffer with the keys that Drain removed. It reports false, and does
// nothing, if the node has lost leadership since.
//
// After Drain, the caller tries to write a log entry that marks the removed keys as unused. Call Undrain only
// if that entry definitely never reached the log. Otherwise the keys could be issued twice: once from this
// buffer, and again when a leader reserves them as unused keys.
func (b *Buffer) Undrain() bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.drained.term == 0 {
		return false
	}

	b.term = b.drained.term
	b.chunks = b.drained.chunks
	b.drained = drained{}
	b.available += int(CountKeys(b.chunks))

	b.wake()
	return true
}

// The caller of the following methods holds the lock.

// reset closes the buffer, forgets its keys, and wakes the callers that wait. The caller holds the
// lock.
func (b *Buffer) reset() {
	// A closed buffer takes no keys back. So all keys that it has lent for new links count as
	// handed out, even if no link gets them.
	for loan := range b.loans {
		b.countHandedOut(loan.count)
	}
	b.loans = nil
	b.onLoan = 0

	b.term = 0
	b.chunks = nil
	b.available = 0
	b.incoming = nil
	b.surrendered = nil
	b.drained = drained{}

	b.clearRefillError()
	b.refillsSuspended = false
	b.hot = hotPermutation{}
	b.burst = 0

	b.unmetRequest = 0
	b.waitsStopped = false
	b.wake()
}

// wake wakes all callers that wait for keys.
func (b *Buffer) wake() {
	close(b.wakeup)
	b.wakeup = make(chan struct{})
}

// grants returns the content of the buffer in the form that the log uses.
func (b *Buffer) grants() (all []*pb.Grant) {
	for _, chunk := range b.chunks {
		all = append(all, chunk.Positions())
	}
	return all
}

// Stats describes a buffer.
type Stats struct {
	Available int     // keys that callers can take
	Target    int     // keys that the buffer tries to hold
	Rate      float64 // keys handed out per second
	Leases    uint64  // leases added since the process started
	Total     uint64  // keys handed out since the process started
	Term      uint64  // the latest term in which the buffer was open
	HandedOut uint64  // keys handed out in that term
}

// Stats returns the current statistics.
func (b *Buffer) Stats() Stats {
	b.mu.Lock()
	defer b.mu.Unlock()
	return Stats{
		Available: b.available,
		Target:    b.target,
		Rate:      b.rate,
		Leases:    b.leases,
		Total:     b.total,
		Term:      b.inTerm.term,
		HandedOut: b.inTerm.keys,
	}
}
