package keybuf

import "time"

// FailWaits makes callers fail with err instead of waiting for keys, until keys arrive. It is for a
// refill that has failed for a lasting reason, such as a full disk.
func (b *Buffer) FailWaits(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.refillErr = err
	b.wake()
}

// exhausted records when a lease found no keys, and the supply at that time.
type exhausted struct {
	at     time.Time // zero if the key space is not exhausted
	supply Supply
}

// Supply is the state of a key space that decides whether it can provide keys again.
type Supply struct {
	Version uint32 // the cluster's command set
	Length  uint32 // the newest key length
	Unused  uint64 // the unused keys of all tiers
	Grow    bool   // whether the key space is set to grow
	OwnGrow bool   // whether the key space has that setting at all
}

// ExhaustedRetry is how long the leader waits before it asks again for keys from a key space that has run
// out. It asks sooner if it sees a change, such as more unused keys.
//
// Asking is worthwhile even without a visible change. Keys that clients gave back become reusable after a
// waiting period, but the state machine frees them only when it is asked for keys.
const ExhaustedRetry = 10 * time.Second

// Exhaust records that a refill failed because the key space has no keys left. Refills stop, and requests
// that find too few keys fail with err instead of waiting.
//
// The argument supply describes the key space just before the failed refill, for example how many unused keys it
// had. RetryExhausted resumes the refills once that description changes, or after a delay.
func (b *Buffer) Exhaust(err error, supply Supply, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()

	b.refillErr = err
	b.unmetRequest = 0
	b.exhausted = exhausted{at: now, supply: supply}
	b.wake()
}

// Exhausted reports whether the last lease found the key space exhausted.
func (b *Buffer) Exhausted() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.isExhausted()
}

// RetryExhausted allows another lease if the exhausted key space may have keys again: if its state
// (supply) has changed since Exhaust, or ExhaustedRetry has passed. Call it before taking keys.
func (b *Buffer) RetryExhausted(supply Supply, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()

	if !b.isExhausted() {
		return
	}
	if b.exhausted.supply != supply || now.Sub(b.exhausted.at) >= ExhaustedRetry {
		b.clearRefillError()
	}
}

// isExhausted is Exhausted for a caller that holds the lock.
func (b *Buffer) isExhausted() bool { return !b.exhausted.at.IsZero() }

// clearRefillError lets refills go on, and callers wait for them. The caller holds the lock.
func (b *Buffer) clearRefillError() {
	b.refillErr = nil
	b.exhausted = exhausted{}
}
