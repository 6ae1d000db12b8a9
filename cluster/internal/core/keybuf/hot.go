package keybuf

import (
	"sync"
	"sync/atomic"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/internal/cores"
)

const (
	// keysPerTurn is how many keys a worker goroutine computes before it yields its CPU core. Yielding lets
	// client requests run while the workers compute a large batch of keys. If a worker does not get its core
	// back soon, the other workers compute the rest of the batch.
	keysPerTurn = 1024
	// turnsPerWorker makes a batch last about 20 ms. At the end of a batch the workers wait for each other,
	// so shorter batches leave cores idle. Longer batches make callers wait at an empty buffer.
	turnsPerWorker = 64
)

// encoding says how a buffer computes the keys of a lease.
type encoding struct {
	perm      *keyspace.Permutation
	batchSize uint64 // the most positions that are encoded together
	workers   uint64 // the most goroutines that share a batch
}

// chooseEncoding decides how to compute keys. Normally it uses one CPU core, and leaves the other cores to
// requests. Under high demand it trades memory for speed, by using lookup tables. If the keys are too long
// for lookup tables, it uses several cores instead.
func (b *Buffer) chooseEncoding(perm *keyspace.Permutation) encoding {
	// One of Go's threads stays free. While all are busy, Go polls the network only every 10 ms.
	workers := uint64(min(cores.Threads()-1, cores.OfMachine()))

	fast, isHot := b.fastest(perm)
	switch {
	case fast != perm:
		return encoding{perm: fast, batchSize: keyspace.PrecomputedBatch, workers: 1}
	case isHot && workers > 1:
		return encoding{perm: perm, batchSize: workers * turnsPerWorker * keysPerTurn, workers: workers}
	}
	return encoding{perm: perm, batchSize: ChunkKeys, workers: 1}
}

// keys returns the keys of a run, without separators.
func (e encoding) keys(run keyspace.Run) []byte {
	length := uint64(e.perm.Space().KeyLength())
	keys := make([]byte, run.Len()*length)
	if e.workers == 1 {
		return e.perm.AppendKeys(keys[:0], run.From, run.Len())
	}

	var taken atomic.Uint64
	encode := func() {
		for {
			first := taken.Add(keysPerTurn) - keysPerTurn
			if first >= run.Len() {
				return
			}

			// This appends in place, because keys has the capacity.
			count := min(keysPerTurn, run.Len()-first)
			e.perm.AppendKeys(keys[:first*length], run.From+first, count)
			yieldCore()
		}
	}

	var others sync.WaitGroup
	for range min(e.workers-1, run.Len()/keysPerTurn) {
		others.Go(encode)
	}
	encode()
	others.Wait()

	return keys
}

// hotPermutation is a permutation in high demand, with its precomputed copy.
type hotPermutation struct{ plain, fast *keyspace.Permutation }

// fastest reports whether keys are in high demand. If so, it returns the precomputed copy of perm,
// and otherwise perm. The copy encodes faster, but takes time to build and memory to keep.
func (b *Buffer) fastest(perm *keyspace.Permutation) (fast *keyspace.Permutation, isHot bool) {
	b.mu.Lock()
	hot := b.hot
	burst := b.burst
	term := b.term
	b.mu.Unlock()

	if hot.plain == perm {
		return hot.fast, true
	}
	if burst < hotKeys || term == 0 {
		return perm, false
	}

	// Precomputing is slow, so it happens without the lock.
	fast = perm.Precomputed()

	b.mu.Lock()
	defer b.mu.Unlock()
	if b.term == term {
		b.hot = hotPermutation{plain: perm, fast: fast}
	}
	return fast, true
}
