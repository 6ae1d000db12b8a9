// Package keybuf holds the leader's keys that are ready to be issued. The leader leases positions
// of a key space through the log, and a Buffer encodes them and hands out the keys.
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

// Buffer holds the leased keys of one key space, encoded. Its rules prevent bugs that real
// systems had:
//
//  1. Only keys of a lease that this node proposed and applied in the current term enter the
//     buffer. If the outcome of a lease is unknown, its keys are abandoned.
//  2. The buffer opens only after a barrier in the leader's own term.
//  3. When leadership is lost, the buffer is emptied before anything else happens.
//  4. On a planned transfer, the remaining keys are returned through the log.
//  5. Every wait for keys has a deadline.
type Buffer struct {
	// Encoder is for the newest key length. While a key space grows, the buffer also has keys of
	// older lengths.
	Encoder Encoder
	// Leasing is held from the proposal of a lease until its keys are in the buffer.
	Leasing ctxlock.Mutex
	// Low is signaled when a refill may be due. Issuer.fill receives from it.
	Low chan struct{}

	min, max int // bounds of target
	initial  int // target of an empty buffer when the first keys are requested

	mu            sync.Mutex
	term          uint64 // 0 if closed
	known         knownLease
	incoming      []keyspace.Run // positions of a lease that are about to be added
	incomingSpace uint32         // their key length, as in pb.Grant.Space
	chunks        chunks
	outgoing      chunks // see Surrender
	drained       drained
	left          *pb.Release        // content at the end of the term; see Leftover
	lent          map[*Loan]struct{} // loans that may return keys
	onLoan        int                // number of keys in those loans; the log counts them as buffered
	available     int
	unmet         int           // largest request that failed for lack of keys since keys last arrived
	handedOut     uint64        // keys issued since the last report to the log
	inTerm        termCount     // keys issued in the latest term
	unconfirmed   uint64        // how many of handedOut may not have reached a client
	reportDue     bool          // see ReportSoon
	more          chan struct{} // closed when keys arrive or the buffer closes
	target        int           // number of keys to hold
	rate          float64       // keys taken per second, smoothed
	hot           hotPermutation
	taken         uint64    // keys taken since rate was updated
	burst         uint64    // keys taken while the demand has stayed at or above hotRate
	measuredAt    time.Time // when rate was updated
	leases        uint64    // leases added by this process
	total         uint64    // keys handed out by this process
	refillErr     error     // why refills fail; nil if they succeed or are not needed
	exhausted     exhausted // set if they fail because the key space has no keys left
	paused        bool      // a transfer or restore is in progress: nobody may wait for keys
	resting       bool      // see Rest
}

// termCount is a number of keys that belongs to a term.
type termCount struct{ term, keys uint64 }

// New returns a closed buffer that holds between minKeys and maxKeys, depending on the demand.
// The first request raises its target to initial, if that is more.
func New(keys Encoder, initial, minKeys, maxKeys int) *Buffer {
	maxKeys = int(min(uint64(maxKeys), keys.Perm.Size()/MaxShare)) // at least 10^4: a key space has 10^6 keys
	minKeys = min(minKeys, maxKeys)
	return &Buffer{
		Encoder: keys,
		initial: min(initial, maxKeys),
		min:     minKeys,
		max:     maxKeys,
		target:  minKeys,
		more:    make(chan struct{}),
		Low:     make(chan struct{}, 1),
		Leasing: ctxlock.New(),
	}
}

// Inherit copies the statistics and the newest lease of the buffer that this one replaces, if
// there is one. The term may go on, and without that lease, Holds would not cover the keys that
// clients have taken.
func (b *Buffer) Inherit(old *Buffer) *Buffer {
	if old != nil {
		old.mu.Lock()
		defer old.mu.Unlock()
		b.known = old.known
		b.leases = old.leases
		b.total = old.total
		b.rate = old.rate
		b.inTerm = old.inTerm
	}
	return b
}

// Open starts a term, after a barrier in that term (rules 1 and 2).
func (b *Buffer) Open(term uint64, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.begin(term, now)
}

func (b *Buffer) begin(term uint64, now time.Time) {
	b.reset()
	b.left = nil
	b.term = term
	b.measuredAt = now
	b.taken = 0
	b.handedOut = 0
	b.unconfirmed = 0
	if b.inTerm.term != term {
		b.inTerm = termCount{term: term}
	}
}

// Reopen continues the term after a failed transfer. A buffer that was not drained keeps its
// keys.
func (b *Buffer) Reopen(term uint64, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.term == 0 {
		b.begin(term, now)
	}
	b.paused = false
	b.requestRefill()
}

// StopWaits makes callers that would wait for keys fail with ErrNotLeader, until the buffer is
// opened again. It still hands out the keys that it holds.
func (b *Buffer) StopWaits() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.paused = true
	b.wake()
}

// Close empties the buffer and wakes all waiting callers (rule 3). The keys stay in used_keys and
// count as lost, unless the caller returns the Leftover.
func (b *Buffer) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.term != 0 {
		b.left = &pb.Release{Term: b.term, Grants: b.grants(), HandedOut: b.handedOut - min(b.unconfirmed, b.handedOut)}
	}
	b.reset()
}

// Leftover returns what the buffer held when it was closed, but only once. It returns nil if the
// buffer has been opened again.
func (b *Buffer) Leftover() *pb.Release {
	b.mu.Lock()
	defer b.mu.Unlock()
	left := b.left
	b.left = nil
	return left
}

// drained is what Drain removed and Undrain can restore.
type drained struct {
	term   uint64
	chunks chunks
}

// Drain closes the buffer. It returns the keys that were in it, to be released through the log
// (rule 4), and the number of keys handed out since the last report.
func (b *Buffer) Drain() (left []*pb.Grant, handedOut uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	left = b.grants()
	aside := drained{b.term, b.chunks}
	b.reset()
	b.drained = aside
	return left, b.handedOut
}

// Undrain restores the drained keys, which have certainly not been released. It reports false if
// leadership was lost in the meantime: then the keys are lost too.
func (b *Buffer) Undrain() bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.drained.term == 0 {
		return false
	}

	b.term = b.drained.term
	b.chunks = b.drained.chunks
	b.drained = drained{}
	for _, c := range b.chunks {
		b.available += int(c.Count)
	}

	b.wake()
	return true
}

// The caller of the following methods holds the lock.

func (b *Buffer) reset() {
	for l := range b.lent {
		b.countHandedOut(l.count)
	}

	b.lent, b.onLoan = nil, 0
	b.term = 0
	b.incoming = nil
	b.chunks = nil
	b.available = 0
	b.unmet = 0
	b.refillErr = nil
	b.hot, b.burst = hotPermutation{}, 0
	b.drained = drained{}
	b.exhausted = exhausted{}
	b.paused = false
	b.outgoing, b.resting = nil, false
	b.wake()
}

// wake wakes all callers that wait for keys.
func (b *Buffer) wake() {
	close(b.more)
	b.more = make(chan struct{})
}

// grants returns the content of the buffer in the form that the log uses.
func (b *Buffer) grants() (all []*pb.Grant) {
	for _, c := range b.chunks {
		all = append(all, &pb.Grant{Space: c.Space, Lease: c.Lease, From: c.From, Count: c.Count})
	}
	return all
}

// Stats describes a buffer.
type Stats struct {
	Available, Target int
	Rate              float64 // keys taken per second
	Leases, Total     uint64  // leases added and keys handed out since the process started
	Term, HandedOut   uint64  // the latest term, and the keys handed out in it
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
