package keybuf

import (
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

const (
	// targetSeconds is how many seconds a full buffer should last at the recent rate.
	targetSeconds = 10
	// ChunkKeys is how many keys are encoded before callers can take them.
	ChunkKeys = 8192
	// firstChunkKeys is the size of the first of several chunks. Callers wait for it after an
	// election, and a full chunk takes milliseconds.
	firstChunkKeys = 256
	// hotRate is the number of keys per second from which a precomputed permutation is worth
	// its memory.
	hotRate = 500_000
	// hotKeys is how many keys must be taken at that rate before the permutation is
	// precomputed. Encoding that many keys takes as long as precomputing it.
	hotKeys = 250_000
)

// NextRefill returns how many keys the next lease should bring, or 0 if there are enough, and
// how many keys were handed out since the last report. After many keys, the caller should
// report them even without a lease, because a crash counts all unreported keys as lost.
func (b *Buffer) NextRefill(now time.Time) (count int, handedOut uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term == 0 {
		return 0, 0
	}

	if elapsed := now.Sub(b.measuredAt).Seconds(); elapsed > 0.1 {
		b.rate += (float64(b.taken)/elapsed - b.rate) * min(1, elapsed/targetSeconds*2)
		b.target = min(max(int(b.rate*targetSeconds), b.target*3/4, b.min), b.max)
		if b.burst += b.taken; float64(b.taken) < hotRate*elapsed {
			b.burst = 0
		}
		b.taken, b.measuredAt = 0, now
		if b.burst == 0 && b.rate < hotRate/10 {
			b.hot = hotPermutation{}
		}
	}

	count = max(b.target-b.available-b.onLoan, 0)
	enough := false
	if !b.exhausted.at.IsZero() {
		count, enough = 0, b.available > 0
	} else if _, most := b.chunks.lengthWith(b.unmet); most < b.unmet { // even if the target has decreased in the meantime
		missing := 2*b.unmet - most
		if b.onLoan > 0 { // a crash must not lose more than max keys; the rest is leased after the loans have ended
			missing = min(missing, b.max-b.available-b.onLoan)
		}
		count = max(count, missing)
	} else if b.available > b.target/2 || b.resting {
		count, enough = 0, true
	}

	if count == 0 && b.exhausted.at.IsZero() {
		b.refillErr = nil // no lease follows that could clear it; the next request starts one
	}

	due := b.reportDue
	b.reportDue = false
	if enough && !due && b.handedOut <= uint64(b.max)/2 {
		return 0, 0
	}

	handedOut, b.handedOut, b.unconfirmed = b.handedOut, 0, 0
	return count, handedOut
}

// ReportSoon makes the next call of NextRefill return the keys that were handed out, however few.
func (b *Buffer) ReportSoon() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reportDue = true
}

// Unreport undoes the report of NextRefill, which did not reach the log. Otherwise these keys would
// count as lost.
func (b *Buffer) Unreport(handedOut uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.handedOut += handedOut
	b.unconfirmed += handedOut // an upper bound
}

// requestRefill signals that a refill may be due.
func (b *Buffer) requestRefill() { pace.Wake(b.Low) }

// Add adds the keys of a lease. It makes each chunk available as soon as it is encoded. It reports
// false if the term of the lease has ended: then the remaining keys are abandoned.
func (b *Buffer) Add(term uint64, enc Encoder, lease uint64, runs ...keyspace.Run) bool {
	step := uint64(ChunkKeys)
	if fast := b.fastest(enc.Perm); fast != enc.Perm {
		enc.Perm, step = fast, keyspace.PrecomputedBatch
	}

	var rest []keyspace.Run
	var total uint64
	for _, run := range runs {
		rest = append(rest, enc.unblocked(run)...)
		total += run.Len()
	}

	size := step
	if total > ChunkKeys {
		size = firstChunkKeys
	}
	for ; len(rest) > 0; size = step {
		var batch []keyspace.Run
		batch, rest = cutBatch(rest, size)

		for g := range enc.encodeBatch(lease, batch) {
			for g.Count > 0 {
				if !b.push(term, g.Split(min(ChunkKeys, g.Count))) {
					return false
				}
			}
		}
	}
	return true
}

// hotPermutation is a permutation with its precomputed copy.
type hotPermutation struct{ plain, fast *keyspace.Permutation }

// fastest returns perm, or its precomputed copy while keys are in high demand.
func (b *Buffer) fastest(perm *keyspace.Permutation) *keyspace.Permutation {
	b.mu.Lock()
	hot, burst, term := b.hot, b.burst, b.term
	b.mu.Unlock()
	if hot.plain == perm {
		return hot.fast
	}
	if burst < hotKeys || term == 0 {
		return perm
	}

	fast := perm.Precomputed()
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term == term {
		b.hot = hotPermutation{perm, fast}
	}
	return fast
}

func (b *Buffer) push(term uint64, g Grant) bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term != term {
		return false
	}

	b.trimIncoming(g.From, g.From+g.Count)
	b.chunks.add(g)
	b.available += int(g.Count)
	b.unmet = 0
	b.refillErr = nil
	b.exhausted = exhausted{} // callers that still lack keys set unmet again
	b.wake()
	return true
}

// RecordDirect records keys that were leased in the term and handed out without the buffer. With
// a loan, the caller may return the keys of the grants.
func (b *Buffer) RecordDirect(term, keys uint64, grants []Grant, l *Loan) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term != term {
		return
	}

	switch l {
	case nil:
	case ToPeer:
		b.unconfirmed += keys
	default:
		b.lend(l, grants)
		keys -= min(keys, uint64(l.count))
	}

	b.handedOut += keys
	b.inTerm.keys += keys
	b.requestRefill()
}

// FailWaits makes callers fail with err instead of waiting for keys, until keys arrive.
func (b *Buffer) FailWaits(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refillErr = err
	b.wake()
}

// exhausted records when a lease found no keys, and the supply at that time.
type exhausted struct {
	at     time.Time
	supply Supply
}

// Supply is the state of a key space that decides whether it can provide keys again.
type Supply struct {
	Version, Length uint32 // the version of the command set, and the newest key length
	Unused          uint64
	Grow, OwnGrow   bool // the setting to grow, and whether the key space has that setting at all
}

// ExhaustedRetry is the interval between leases from an exhausted key space whose supply has
// not changed. They are needed because keys leave quarantine only when a lease looks for them.
const ExhaustedRetry = 10 * time.Second

// Exhaust is FailWaits for an exhausted key space. There are no more leases until RetryExhausted.
func (b *Buffer) Exhaust(err error, supply Supply, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refillErr = err
	b.unmet = 0
	b.exhausted = exhausted{now, supply}
	b.wake()
}

// Exhausted reports whether the last lease found the key space exhausted.
func (b *Buffer) Exhausted() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return !b.exhausted.at.IsZero()
}

// RetryExhausted allows another lease if the exhausted key space may have keys again. Call it
// before taking keys.
func (b *Buffer) RetryExhausted(supply Supply, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.exhausted.at.IsZero() && (b.exhausted.supply != supply || now.Sub(b.exhausted.at) >= ExhaustedRetry) {
		b.refillErr, b.exhausted = nil, exhausted{}
	}
}
