package keyspace

import (
	"crypto/aes"
	"sync"
)

// maxTableRows limits the tables of one permutation to 10 MiB. Six characters of base 62 fit.
const maxTableRows = 1 << 18

// PrecomputedBatch is the number of keys per call at which a precomputed permutation is fastest. They go
// through each round together, so that the round's table is read from main memory only once.
const PrecomputedBatch = 1 << 17

type tableScratch [2][PrecomputedBatch]uint32

var tableScratchPool = sync.Pool{New: func() any { return new(tableScratch) }}

// roundTables holds, for each round and each value of B, the number that the round adds to A.
type roundTables [rounds][]uint32

// Precomputed returns an equal permutation whose AppendKeys looks up the results of AES, which is several
// times as fast. That takes up to 10 MiB, and as long as encoding half a million keys. If the space is too
// large for it, Precomputed returns p.
func (p *Permutation) Precomputed() *Permutation {
	f := &p.feistel
	if p.tables != nil || f.right > maxTableRows {
		return p
	}
	fast := *p
	fast.tables = new(roundTables)
	block := new([aes.BlockSize]byte)
	modulus, next := f.left, f.right
	for i := range rounds {
		fast.tables[i] = make([]uint32, next)
		for b := range next {
			f.load(block, f.low[i]^b)
			f.aes.Encrypt(block[:], block[:])
			fast.tables[i][b] = uint32(f.output(block, modulus))
		}
		modulus, next = next, modulus
	}
	return &fast
}

// lookUp fills out with the keys that start at position from. It is feistel.encrypt with tables.
func (p *Permutation) lookUp(out []byte, from uint64) {
	halves := tableScratchPool.Get().(*tableScratch)
	defer tableScratchPool.Put(halves)
	left, right := uint32(p.feistel.left), uint32(p.feistel.right)
	high, low := uint32(from/p.feistel.right), uint32(from%p.feistel.right)
	for len(out) > 0 {
		count := min(PrecomputedBatch, len(out)/p.length)
		a, b := halves[0][:count], halves[1][:count]
		for k := range a {
			a[k], b[k] = high, low
			if low++; low == right {
				high, low = high+1, 0
			}
		}
		modulus, next := left, right
		for _, table := range p.tables {
			for k := range a {
				sum := a[k] + table[b[k]]
				a[k] = min(sum, sum-modulus) // sum % modulus, without a division or a branch
			}
			a, b, modulus, next = b, a, next, modulus
		}
		for k := range a {
			p.spell(out[:p.length], uint64(a[k]), uint64(b[k]))
			out = out[p.length:]
		}
	}
}
