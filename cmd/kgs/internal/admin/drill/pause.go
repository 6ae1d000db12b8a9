package drill

import (
	"sync"
	"time"
)

// pause is a time in which no write succeeded.
type pause struct {
	StartedAt time.Time `json:"started_at"`
	MS        int64     `json:"ms"`
	UntilEnd  bool      `json:"until_end"` // writes did not resume
}

func pauseBetween(from, to time.Time) pause {
	return pause{StartedAt: from.UTC(), MS: to.Sub(from).Milliseconds()}
}

func (p pause) length() time.Duration { return time.Duration(p.MS) * time.Millisecond }

// pauseMeter finds the longest pause. Only links count as writes: keys come from the leader's
// memory, so a leader can hand them out while it commits nothing. It is safe for concurrent use.
type pauseMeter struct {
	// round is how many writes it takes to try every node.
	round int

	mu          sync.Mutex
	started     time.Time
	stopped     time.Time // zero while the load runs
	lastSuccess time.Time
	sentSince   int // writes that began after lastSuccess
	record      pause
}

// minRound stands for the nodes behind a load balancer.
const minRound = 3

// startPauseMeter returns the meter of a load that begins now.
func startPauseMeter(addresses int) *pauseMeter {
	now := time.Now()
	return &pauseMeter{
		round:       max(addresses, minRound),
		started:     now,
		lastSuccess: now,
		record:      pauseBetween(now, now),
	}
}

// measure runs a write, and returns its error.
func (m *pauseMeter) measure(write func() error) error {
	m.mu.Lock()
	m.sentSince++
	m.mu.Unlock()

	if err := write(); err != nil {
		return err
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	// After the load, the last requests trickle in from their retries. The gaps between them are
	// no pauses, because nothing tries the nodes that work.
	now := time.Now()
	if m.stopped.IsZero() || m.isPaused() {
		m.extendTo(now)
	}
	m.lastSuccess = now
	m.sentSince = 0
	return nil
}

// stop marks the end of the load. Writes may still be in flight.
func (m *pauseMeter) stop() {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.stopped = time.Now()
	m.extendTo(m.stopped)
}

// result returns how long the load ran, and its longest pause. All writes must have ended.
func (m *pauseMeter) result() (duration time.Duration, longest pause) {
	longest = m.record
	longest.UntilEnd = m.isPaused() && longest.StartedAt.Equal(m.lastSuccess)
	return m.stopped.Sub(m.started), longest
}

// isPaused reports whether every node has been tried since the last success.
func (m *pauseMeter) isPaused() bool { return m.sentSince >= m.round }

// extendTo notes that the current pause has lasted until end.
func (m *pauseMeter) extendTo(end time.Time) {
	if current := pauseBetween(m.lastSuccess, end); current.MS > m.record.MS {
		m.record = current
	}
}
