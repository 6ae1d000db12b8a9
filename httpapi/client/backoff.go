package client

import (
	"cmp"
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"time"
)

// This file decides how long a call waits after a failed attempt. A round is one attempt at each address.
//
// A call does not wait within a round. After each round it backs off: for up to 50 ms at first, and then twice as long
// each time, up to 2 s. If every address has answered that it is busy or that the client is over a rate limit, the call
// adds the shortest Retry-After of these answers to its wait.

const (
	firstBackoff = 50 * time.Millisecond // after the first round; doubled after each round
	maxBackoff   = 2 * time.Second
	never        = time.Duration(math.MaxInt64)

	// balancerTries is how often a load balancer may choose the same faulty node in a row before the
	// client assumes that there is no better one.
	balancerTries = 4
	// maxRounds ends a call whose deadline may be hours away, because it is meant for a transfer, or
	// for a cluster that runs.
	maxRounds = 8
)

// untilRetry returns how long to wait before the next attempt.
func (r *runningCall) untilRetry() time.Duration {
	if r.attempts == 0 {
		return 0
	}

	untilLastRound := r.untilLastRound()
	if r.attempts%len(r.errs) > 0 {
		// The last round goes on only while responses come quickly enough.
		if untilLastRound <= 0 && timeLeft(r.ctx) < 2*time.Since(r.attemptedAt) {
			return never
		}
		return 0
	}

	if untilLastRound <= 0 {
		return never
	}
	return min(r.retryAfter()+backoff(r.attempts/len(r.errs)), untilLastRound)
}

// untilLastRound returns the time until shortly before the deadline. A later attempt might not get
// its response, which would turn a certain failure into an unknown outcome.
func (r *runningCall) untilLastRound() time.Duration {
	return timeLeft(r.ctx) - r.lastRound
}

// retryAfter returns the shortest Retry-After if all addresses are overloaded, otherwise 0.
func (r *runningCall) retryAfter() time.Duration {
	mayFindOtherNode := len(r.errs) == 1 && r.attempts < balancerTries

	soonest := never
	for _, err := range r.errs {
		refusal, ok := errors.AsType[*Error](err)
		if !ok || !refusal.isOverloaded() || mayFindOtherNode && !refusal.isRateLimited() {
			return 0
		}
		soonest = min(soonest, refusal.RetryAfter)
	}
	return soonest
}

// isExhausted reports whether the call has no time or no round left for another attempt.
func (r *runningCall) isExhausted() bool {
	return r.ctx.Err() != nil || r.hasNoRoundLeft() || r.retryAfter() > max(r.untilLastRound(), 0)
}

func (r *runningCall) hasNoRoundLeft() bool {
	countsRounds := r.call.isTransfer() || r.client.failFast.Load()
	return countsRounds && r.attempts >= maxRounds*len(r.errs)
}

// awaitsLeader reports whether the call's next attempt may wait at a node that has no leader. The first attempts ask
// such a node to refuse at once, so that the call can look for a node that has a leader.
//
// Once the call has tried every address, and has made at least four attempts (balancerTries), probably no node has a
// leader. Further refusals would then only cost connections, so it is better to wait.
func (c *Client) awaitsLeader(attempts int) bool {
	return attempts >= max(balancerTries, len(c.nodes))
}

// hasTimeToBeHeld reports whether a node that holds the next attempt refuses it well before the
// deadline. A later refusal might not arrive, which would turn a certain failure into an unknown outcome.
func (r *runningCall) hasTimeToBeHeld() bool {
	return r.call.isTransfer() || timeLeft(r.ctx) > cmp.Or(r.call.hold, attemptTimeout)+slack
}

// backoff returns the pause after a round. It grows with each round and has jitter.
func backoff(round int) time.Duration {
	longest := min(firstBackoff<<min(round-1, maxRounds), maxBackoff)
	return longest/2 + rand.N(longest/2)
}

// timeLeft returns the time until the deadline of ctx.
func timeLeft(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return time.Until(deadline)
	}
	return never
}
