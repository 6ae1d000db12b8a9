package health

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// SlowWrite is far more than a healthy disk takes for a write to the log, even a busy one.
	SlowWrite = 250 * time.Millisecond
	// tooSlow is where the cluster stops counting on a slow disk. An election that needs its vote
	// would outlast the deadline of the requests that wait.
	tooSlow = time.Second
)

// Speed is how fast the disk of raft's log is.
type Speed struct {
	// Write is how long the latest write took, or the one in progress if that is longer already.
	Write time.Duration
	// SlowFor is the time that the latest writes have taken together, as far back as each was slow.
	// It is 0 unless there are two of them, because one stall says nothing about the next write.
	SlowFor time.Duration
}

// IsSlow reports whether the disk is slow.
func (s Speed) IsSlow() bool { return s.SlowFor > 0 }

// TimedLog measures the speed of raft's log.
type TimedLog struct {
	raft.LogStore
	OnWrite func(took time.Duration, entries int) // called after each write; may be nil

	mu      sync.Mutex
	began   time.Time     // of the write in progress, or zero
	ended   time.Time     // of the last write
	last    time.Duration // how long the last write took
	slowRun time.Duration // the sum of the slow writes since the last quick one
}

// StoreLogs implements raft.LogStore.
func (l *TimedLog) StoreLogs(entries []*raft.Log) error {
	l.mu.Lock()
	l.began = time.Now()
	l.mu.Unlock()

	err := l.LogStore.StoreLogs(entries)

	took := l.endWrite(err)
	if l.OnWrite != nil {
		l.OnWrite(took, len(entries))
	}
	return err
}

// endWrite records the end of the write in progress, and returns how long it took.
func (l *TimedLog) endWrite(err error) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()

	took := time.Since(l.began)
	l.began = time.Time{}
	l.ended = time.Now()

	// A log that hangs refuses further writes at once, which does not make its disk quick.
	switch {
	case took >= SlowWrite:
		l.last = took
		l.slowRun += took
	case err == nil:
		l.last = took
		l.slowRun = 0
	}

	return took
}

// Speed returns what the latest writes show, however long ago they were.
func (l *TimedLog) Speed() Speed {
	l.mu.Lock()
	defer l.mu.Unlock()

	var running time.Duration
	if !l.began.IsZero() {
		running = time.Since(l.began)
	}

	speed := Speed{Write: max(l.last, running)}
	slowRun := l.slowRun
	if running >= SlowWrite {
		slowRun += running
	}
	if slowRun > speed.Write { // so it has more than one write
		speed.SlowFor = slowRun
	}

	return speed
}

// wroteWithin reports whether a write is in progress, or has ended within the given time.
func (l *TimedLog) wroteWithin(limit time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	return !l.began.IsZero() || time.Since(l.ended) < limit
}
