package fsm

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
)

// WaitApplied waits until readers can see the entry at index. It returns an error if ctx ends
// before.
func (m *Machine) WaitApplied(ctx context.Context, index uint64) error {
	if m.applied.Load() >= index {
		return nil
	}
	ready := m.waiters.add(index, &m.applied)
	defer m.waiters.remove(ready)
	select {
	case <-ready:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("waiting for log index %d, at %d: %w", index, m.Applied(), ctx.Err())
	}
}

// waiters holds the waiting readers, each with the index that it waits for. A reader that gives
// up is removed, because a node that applies nothing would otherwise collect them.
type waiters struct {
	mu      sync.Mutex
	indexes map[chan struct{}]uint64
}

func (w *waiters) add(index uint64, applied *atomic.Uint64) chan struct{} {
	ready := make(chan struct{})
	w.mu.Lock()
	defer w.mu.Unlock()
	if applied.Load() >= index {
		close(ready)
		return ready
	}
	if w.indexes == nil {
		w.indexes = map[chan struct{}]uint64{}
	}
	w.indexes[ready] = index
	return ready
}

func (w *waiters) remove(ready chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.indexes, ready)
}

func (w *waiters) wake(index uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for ready, wanted := range w.indexes {
		if wanted <= index {
			close(ready)
			delete(w.indexes, ready)
		}
	}
}
