package keyspace

import (
	"crypto/aes"
	"encoding/binary"
	"sync"
)

// maxTableRows limits the tables of one permutation to 11 MiB. Six characters of base 62 fit.
const maxTableRows = 1 << 18

// PrecomputedBatch is the number of keys per call at which a precomputed permutation is
// fastest. They go through each round together, so that the round's table is read from main
// memory only once.
const PrecomputedBatch = 1 << 17

type tableScratch [2][PrecomputedBatch]uint32

var tableScratchPool = sync.Pool{New: func() any { return new(tableScratch) }}

// tables holds the results of the steps of FF1 that depend on one half only.
type tables struct {
	rounds [rounds][]uint32 // for each value of B, the number that the round adds to A
	// spelled maps each value of the longer half to its characters, the first one in the lowest
	// byte. It is nil if keys have more than eight characters, a prefix or a check character.
	spelled []uint32
}

// Precomputed returns the same permutation with lookup tables in place of AES, which makes
// AppendKeys several times as fast. The tables need up to 11 MiB, and building them costs as
// much as computing 250,000 keys. If the space is too large for tables, Precomputed returns p.
func (p *Permutation) Precomputed() *Permutation {
	f := &p.feistel
	if p.tables != nil || f.right > maxTableRows {
		return p
	}

	fast := *p
	fast.tables = &tables{spelled: p.spellHalves()}
	blocks := new([lanes][aes.BlockSize]byte)
	for i := range rounds {
		table := make([]uint32, f.moduli[1-i%2].n)
		for from := 0; from < len(table); from += lanes { // in three passes, like feistel.encrypt
			some := blocks[:min(lanes, len(table)-from)]
			for k := range some {
				f.load(&some[k], f.low[i]^uint64(from+k))
			}
			for k := range some {
				f.aes.Encrypt(some[k][:], some[k][:])
			}
			for k := range some {
				table[from+k] = uint32(f.output(&some[k], f.moduli[i%2]))
			}
		}

		fast.tables.rounds[i] = table
	}

	return &fast
}

// spellHalves returns tables.spelled.
func (p *Permutation) spellHalves() []uint32 {
	if p.length != p.space.Length || p.length > 8 {
		return nil
	}

	spelled := make([]uint32, p.feistel.right)
	for half := range spelled {
		rest := uint64(half)
		for range p.length - p.length/2 {
			var c byte
			c, rest = p.lastCharacter(rest)
			spelled[half] = spelled[half]<<8 | uint32(c)
		}
	}

	return spelled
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
		for _, table := range &p.tables.rounds {
			addRound(a, b, table, modulus)
			a, b, modulus, next = b, a, next, modulus
		}
		out = p.spellAll(out, a, b)
	}
}

// addRound applies one round to all keys. Memory latency limits its speed, and a short loop
// lets more lookups overlap. If it were inlined, the loop would keep its counter on the stack.
//
//go:noinline
func addRound(a, b, table []uint32, modulus uint32) {
	for k, half := range b[:len(a)] {
		sum := a[k] + table[half]
		a[k] = min(sum, sum-modulus) // sum % modulus, without a division or a branch
	}
}

// spellAll writes the keys with these halves to the start of out, and returns the rest of it.
func (p *Permutation) spellAll(out []byte, a, b []uint32) []byte {
	spelled, length := p.tables.spelled, p.length
	extra, half := 8*uint(length%2), 8*uint(length/2) // in bits; A is shorter than B by extra
	for k := range a {
		if spelled != nil && len(out) >= 8 { // the next key overwrites the surplus
			binary.LittleEndian.PutUint64(out, uint64(spelled[a[k]]>>extra)|uint64(spelled[b[k]])<<half)
		} else {
			p.spell(out[:length], uint64(a[k]), uint64(b[k]))
		}
		out = out[length:]
	}
	return out
}
