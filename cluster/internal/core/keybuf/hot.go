package keybuf

import (
	"runtime"
	"sync"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// keysPerWorker is how many keys one goroutine encodes at a time. That takes about half a
// millisecond, so other requests do not wait long for a core.
const keysPerWorker = 4096

// encoding says how a buffer computes the keys of a lease.
type encoding struct {
	perm      *keyspace.Permutation
	batchSize uint64 // the most positions that are encoded together
	workers   uint64 // the most goroutines that share a batch
}

// chooseEncoding returns the encoding for the present demand. While keys are in high demand, a
// buffer uses lookup tables, or all cores if its keys are too long for tables. At other times it
// leaves the memory and the other cores to requests.
func (b *Buffer) chooseEncoding(perm *keyspace.Permutation) encoding {
	fast, isHot := b.fastest(perm)
	switch {
	case !isHot:
		return encoding{perm: perm, batchSize: ChunkKeys, workers: 1}
	case fast != perm:
		return encoding{perm: fast, batchSize: keyspace.PrecomputedBatch, workers: 1}
	}

	// If GOMAXPROCS exceeds the cores, the spare threads are for requests.
	cores := uint64(min(runtime.GOMAXPROCS(0), runtime.NumCPU()))
	return encoding{perm: perm, batchSize: cores * keysPerWorker, workers: cores}
}

// keys returns the keys of a run, without separators.
func (e encoding) keys(run keyspace.Run) []byte {
	length := uint64(e.perm.Space().KeyLength())
	keys := make([]byte, run.Len()*length)
	share := e.batchSize / e.workers

	// encode appends in place, because keys has the capacity.
	encode := func(first uint64) {
		count := min(share, run.Len()-first)
		e.perm.AppendKeys(keys[:first*length], run.From+first, count)
	}

	var others sync.WaitGroup
	for first := share; first < run.Len(); first += share {
		others.Go(func() { encode(first) })
	}
	encode(0)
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
