package raftlog

import (
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
)

// stallWatch reports stalled and failed disk writes through callbacks. OnStall and OnRecover
// alternate, even if stalls overlap.
type stallWatch struct {
	cfg     Config
	failing atomic.Bool // avoids the lock for successful writes

	mu     sync.Mutex
	stalls int
	dead   *time.Timer
	noRoom time.Time // when a rollback last found the disk full
}

// stall records that a write missed its deadline.
func (w *stallWatch) stall(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stalls++
	if w.stalls > 1 {
		return
	}
	if !w.failing.Load() {
		w.cfg.OnStall(err)
	}
	w.dead = time.AfterFunc(deadAfter-writeDeadline, w.hangs)
}

// hangs reports that only a restart will end the stall, unless its cause is a full disk, which
// may have space again at any time.
func (w *stallWatch) hangs() {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.stalls == 0:
	case time.Since(w.noRoom) < disk.DoubtTime:
		w.dead.Reset(deadAfter)
	default:
		w.cfg.OnDead(fmt.Errorf("raft log: the disk has been hanging for %s", deadAfter))
	}
}

// lacksRoom reports whether a write failed on a full disk, and if so, tells the disk guard.
func (w *stallWatch) lacksRoom(err error) bool {
	if !disk.IsFull(err) {
		return false
	}
	w.mu.Lock()
	w.noRoom = time.Now()
	w.mu.Unlock()
	w.cfg.Disk.NoteFull()
	return true
}

// unstall records that a stalled write has ended and is settled.
func (w *stallWatch) unstall() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stalls--
	if w.stalls > 0 {
		return
	}
	w.dead.Stop()
	if !w.failing.Load() {
		w.cfg.OnRecover()
	}
}

// result records the result of a write that returned in time. A full disk is not a stall: the
// disk guard keeps the node from leading.
func (w *stallWatch) result(err error) {
	if err == nil && !w.failing.Load() || w.lacksRoom(err) {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	if w.failing.Swap(err != nil) == (err != nil) || w.stalls > 0 {
		return
	}

	if err != nil {
		w.cfg.OnStall(fmt.Errorf("raft log: a write failed: %w", err))
	} else {
		w.cfg.OnRecover()
	}
}

func (w *stallWatch) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.dead != nil {
		w.dead.Stop()
	}
}

// during watches a write that cannot be abandoned. Call over when it has ended.
func (w *stallWatch) during() (over func()) {
	var mu sync.Mutex
	var ended, stalled bool
	timer := time.AfterFunc(writeDeadline, func() {
		mu.Lock()
		defer mu.Unlock()
		if !ended {
			stalled = true
			w.stall(ErrStalled)
		}
	})

	return func() {
		timer.Stop()
		mu.Lock()
		defer mu.Unlock()
		ended = true
		if stalled {
			w.unstall()
		}
	}
}

// guardedStable wraps the store for raft's term and vote, and reports when a write to it stalls. Unlike writes to
// the log, these writes have no deadline, for two reasons: raft panics if one of them fails, and a vote must not be
// granted before it is on disk. Only followers and candidates make such writes.
//
// If a write fails, the node stops and reports why. Returning the error would make raft panic, so guardedStable
// ends raft's main goroutine with runtime.Goexit instead.
type guardedStable struct {
	raft.StableStore
	watch *stallWatch
	disk  Disk
}

// Set stores a value. It blocks while the disk is full.
func (s *guardedStable) Set(key, value []byte) error {
	return s.write(func() error { return s.StableStore.Set(key, value) })
}

// SetUint64 stores a number. It blocks while the disk is full.
func (s *guardedStable) SetUint64(key []byte, value uint64) error {
	return s.write(func() error { return s.StableStore.SetUint64(key, value) })
}

// write runs one write of the term or the vote. If the disk is full, it waits for space and retries. That blocks
// raft's main goroutine, which is intended: a follower that cannot store its term and vote must not go on.
//
// If the node closes during the wait, write ends the goroutine with runtime.Goexit. An error would make raft
// panic, and nil would claim that the value was stored. The goroutine's deferred functions still run, and answer
// the callers that wait for it.
func (s *guardedStable) write(write func() error) error {
	for {
		over := s.watch.during()
		err := write()
		over()
		if err == nil {
			return nil
		}

		if !disk.IsFull(err) {
			if s.watch.cfg.RaftRuns() {
				s.watch.cfg.OnDead(fmt.Errorf("cannot store raft's term and vote: %w", err))
				runtime.Goexit()
			}
			return err
		}

		if !s.disk.Await(err) {
			runtime.Goexit()
		}
	}
}
