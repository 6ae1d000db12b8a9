package keybuf

import (
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

const (
	// targetSeconds is how many seconds a full buffer should last at the recent rate.
	targetSeconds = 10
	// measureSeconds is the least time over which the buffer measures the demand.
	measureSeconds = 0.1
	// ChunkKeys is how many keys are encoded before callers can take them, unless the demand is high.
	ChunkKeys = 8192
	// firstChunkKeys is the size of the first of several chunks. Callers wait for it after an
	// election, and a full chunk takes milliseconds.
	firstChunkKeys = 256
	// hotRate is the number of keys per second from which a faster [encoding] is worth its
	// memory or its cores.
	hotRate = 500_000
	// hotKeys is how many keys must be taken at that rate before the permutation is
	// precomputed. Encoding that many keys takes as long as precomputing it.
	hotKeys = 250_000
)

// NextRefill tells the leader what to write to the log next for this buffer:
//
//   - count is how many more keys to reserve for the buffer, or 0.
//   - handedOut is how many keys the buffer has handed out since its last report, for the cluster's
//     statistics. It is 0 if the next report can wait.
//
// NextRefill resets the count when it returns it in handedOut. So if the caller knows that the count did not reach
// the log, it must call Unreport, which adds the count to the next report.
func (b *Buffer) NextRefill(now time.Time) (count int, handedOut uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term == 0 {
		return 0, 0
	}

	b.measureDemand(now)
	count, hasEnough := b.missingKeys()

	// Forget the error of an earlier refill if no lease is needed, because no keys will arrive to
	// clear it. The next caller that lacks keys then waits for a new lease instead of failing.
	if count == 0 && !b.isExhausted() {
		b.refillErr = nil
	}

	// A report normally goes with a lease. But do not let too many keys go unreported, because after a crash
	// the statistics would show them as lost.
	mustReport := b.reportDue || b.handedOut > uint64(b.maxTarget)/2
	b.reportDue = false
	if hasEnough && !mustReport {
		return 0, 0
	}

	handedOut = b.handedOut
	b.handedOut = 0
	b.unconfirmed = 0
	return count, handedOut
}

// measureDemand updates the rate at which keys are handed out. From the rate it derives the target,
// which is the number of keys that the buffer tries to hold. The caller holds the lock.
func (b *Buffer) measureDemand(now time.Time) {
	elapsed := now.Sub(b.measuredAt).Seconds()
	if elapsed <= measureSeconds {
		return
	}

	// The rate is a moving average over about half of targetSeconds.
	recentRate := float64(b.taken) / elapsed
	weight := min(1, elapsed/targetSeconds*2)
	b.rate += (recentRate - b.rate) * weight

	// The target rises at once, but falls by at most a quarter each time.
	wanted := max(int(b.rate*targetSeconds), b.target*3/4)
	b.target = min(max(wanted, b.minTarget), b.maxTarget)

	// Track how many keys were handed out since demand was last below hotRate. A long burst of high demand
	// makes the buffer build lookup tables (b.hot), which compute keys faster.
	b.burst += b.taken
	if float64(b.taken) < hotRate*elapsed {
		b.burst = 0
	}
	// Free the lookup tables once demand is far lower again.
	if b.burst == 0 && b.rate < hotRate/10 {
		b.hot = hotPermutation{}
	}

	b.taken = 0
	b.measuredAt = now
}

// missingKeys decides whether the buffer needs a refill now. hasEnough is true if it does not. Otherwise count is
// how many more keys the leader should reserve. That can still be 0, for example if the buffer is empty but the key
// space has no keys left. The caller holds the lock.
func (b *Buffer) missingKeys() (count int, hasEnough bool) {
	if b.isExhausted() {
		return 0, b.available > 0
	}

	belowTarget := max(b.target-b.available-b.onLoan, 0)

	// The refill must cover the largest waiting request (unmetRequest), even if the buffer's target size was
	// lowered while that request waited. All keys of a request must have the same length, so count only the keys of
	// the most plentiful length.
	_, mostOfOneTier := b.chunks.findTier(b.unmetRequest)
	if mostOfOneTier < b.unmetRequest {
		// Lease enough for two requests of that size, so that the next one need not wait.
		missing := 2*b.unmetRequest - mostOfOneTier
		if b.onLoan > 0 {
			// A crash must not lose more than maxTarget keys, including the lent keys. So lease the rest
			// after the loans have ended.
			missing = min(missing, b.maxTarget-b.available-b.onLoan)
		}
		return max(belowTarget, missing), false
	}

	if b.available > b.target/2 || b.refillsSuspended {
		return 0, true
	}
	return belowTarget, false
}

// ReportSoon makes the next call of NextRefill return the number of keys handed out, however small. The
// issuer calls ReportSoon once a second, so that the log shows that this leader is issuing keys.
func (b *Buffer) ReportSoon() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reportDue = true
}

// Unreport adds a number from NextRefill back to the counter of handed-out keys, after the report failed to
// reach the log. Otherwise these keys would count as lost.
func (b *Buffer) Unreport(handedOut uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()

	// The buffer has forgotten how many of the keys were unconfirmed, so it assumes that all are.
	b.handedOut += handedOut
	b.unconfirmed += handedOut
}

// requestRefill signals that a refill may be due.
func (b *Buffer) requestRefill() { pace.Wake(b.RefillDue) }

// Add computes the keys that a lease (a log entry) has reserved, and adds them to the buffer. It drops keys that
// equal a route of the HTTP server or contain a blocked word. The parameter lease is the lease's id, and runs lists
// the ranges of key numbers that it reserved. The encoder must match the length of these keys.
//
// Add works in batches, and requests can take the keys of each batch as soon as it is done. If the term ends
// before the last batch, Add drops the remaining keys and reports false.
func (b *Buffer) Add(term uint64, encoder Encoder, lease uint64, runs ...keyspace.Run) bool {
	var rest []keyspace.Run
	var total uint64
	for _, run := range runs {
		rest = append(rest, encoder.withoutReserved(run)...)
		total += run.Len()
	}

	// A large lease begins with a small batch, because callers may be waiting for its first keys.
	how := b.chooseEncoding(encoder.Perm)
	nextSize := how.batchSize
	if total > ChunkKeys {
		nextSize = firstChunkKeys
	}

	for len(rest) > 0 {
		var batch []keyspace.Run
		batch, rest = cutBatch(rest, nextSize)
		nextSize = how.batchSize

		for g := range encoder.encodeBatch(how, lease, batch) {
			if !b.pushInChunks(term, g) {
				return false
			}
		}
	}
	return true
}

// pushInChunks adds the keys of g to the buffer in chunks of at most ChunkKeys keys. It reports false if the
// term has ended.
//
// The limit matters when the node loses leadership. The node then sends its buffered keys to the next leader in log
// commands, and each chunk must fit into one command.
func (b *Buffer) pushInChunks(term uint64, g Grant) bool {
	for g.Count > 0 {
		chunk := g.Split(min(ChunkKeys, g.Count))
		if !b.push(term, chunk) {
			return false
		}
	}
	return true
}

// push adds one chunk and wakes the callers that wait. It reports false if the term has ended.
func (b *Buffer) push(term uint64, chunk Grant) bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.term != term {
		return false
	}

	// Holds treats the positions in b.incoming as not issued, so remove the chunk's positions before callers
	// can take its keys.
	b.trimIncoming(chunk.From, chunk.From+chunk.Count)
	b.chunks.add(chunk)
	b.available += int(chunk.Count)

	// Callers that still lack keys will request them again.
	b.unmetRequest = 0
	b.clearRefillError()
	b.wake()
	return true
}
