// Package ctxlock provides a mutex for critical sections that wait for the network or the disk:
// a caller stops waiting for it at its deadline.
package ctxlock

import "context"

// Mutex is a mutual exclusion lock. Create it with New.
type Mutex chan struct{}

// New returns an unlocked mutex.
func New() Mutex { return make(Mutex, 1) }

// Lock locks the mutex, or returns an error when ctx ends first. A free mutex is always locked,
// even if ctx has already ended.
func (m Mutex) Lock(ctx context.Context) error {
	if m.TryLock() {
		return nil
	}
	select {
	case m <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// TryLock locks the mutex if it is free, and reports whether it was.
func (m Mutex) TryLock() bool {
	select {
	case m <- struct{}{}:
		return true
	default:
		return false
	}
}

// Unlock unlocks the mutex.
func (m Mutex) Unlock() { <-m }
