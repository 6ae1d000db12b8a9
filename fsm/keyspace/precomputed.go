package keyspace

import (
	"crypto/aes"
	"encoding/binary"
	"sync"
)

// maxTableRows limits the tables of one permutation to 11 MiB. Six characters of base 62 fit.
const maxTableRows = 1 << 18

// PrecomputedBatch is the best number of keys to request in one call of AppendKeys, if the permutation uses
// lookup tables ([Permutation.Precomputed]). Encryption has ten rounds, each with its own table. The whole
// batch finishes one round before the next begins, so each table is read from main memory only once per
// batch.
const PrecomputedBatch = 1 << 17

// tableScratch holds the halves A and B of a batch of keys.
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
	if p.tables != nil || p.feistel.sizeB > maxTableRows {
		return p
	}

	fast := *p
	fast.tables = &tables{spelled: p.spellHalves()}
	for round := range rounds {
		fast.tables.rounds[round] = p.feistel.roundTable(round)
	}
	return &fast
}

// roundTable returns, for each value of the half B, the number that a round adds to the half A.
func (f *feistel) roundTable(round int) []uint32 {
	// The halves change places in each round, and so do their sizes.
	modulus := f.moduli[round%2]
	table := make([]uint32, f.moduli[1-round%2].n)

	// As in encrypt, three passes let the processor overlap the AES blocks of all lanes.
	buffer := new([lanes][aes.BlockSize]byte)
	for from := 0; from < len(table); from += lanes {
		blocks := buffer[:min(lanes, len(table)-from)]
		for lane := range blocks {
			f.load(&blocks[lane], f.low[round]^uint64(from+lane))
		}
		encryptBlocks(f.aes, blocks)
		for lane := range blocks {
			table[from+lane] = uint32(f.output(&blocks[lane], modulus))
		}
	}
	return table
}

// spellHalves builds a lookup table that speeds up writing keys. FF1 produces each key as two numbers, its left
// half and its right half. The table maps such a number to its characters, so writing a key takes only two
// lookups. An entry packs up to four characters, with the first in the lowest byte. One table serves both halves:
// it is sized for the right half, and the left half is never longer.
//
// spellHalves returns nil if keys have a prefix, a check character, or more than eight characters.
func (p *Permutation) spellHalves() []uint32 {
	if p.keyLength != p.space.Length || p.keyLength > 8 {
		return nil
	}

	spelled := make([]uint32, p.feistel.sizeB)
	for half := range spelled {
		var chars [4]byte
		p.spellHalf(chars[:p.keyLength-p.keyLength/2], uint64(half), 0)
		spelled[half] = binary.LittleEndian.Uint32(chars[:])
	}

	return spelled
}

// lookUpKeys fills the buffer with consecutive keys, starting at the given position. It is encryptKeys with tables
// in place of AES.
func (p *Permutation) lookUpKeys(out []byte, from uint64) {
	halves := tableScratchPool.Get().(*tableScratch)
	defer tableScratchPool.Put(halves)

	for len(out) > 0 {
		count := min(PrecomputedBatch, len(out)/p.keyLength)
		a, b := halves[0][:count], halves[1][:count]
		p.splitBatch(a, b, from)

		// The halves change places after each round, and so do their sizes.
		sizeA, sizeB := uint32(p.feistel.sizeA), uint32(p.feistel.sizeB)
		for _, table := range &p.tables.rounds {
			addRound(a, b, table, sizeA)
			a, b = b, a
			sizeA, sizeB = sizeB, sizeA
		}
		if p.space.NoLeadingZero {
			p.walkBatch(a, b)
		}

		out = p.spellAll(out, a, b)
		from += uint64(count)
	}
}

// splitBatch fills a and b with the halves of consecutive positions, starting at the given one.
func (p *Permutation) splitBatch(a, b []uint32, from uint64) {
	sizeB := uint32(p.feistel.sizeB)
	nextA, nextB := uint32(p.lowestA+from/p.feistel.sizeB), uint32(from%p.feistel.sizeB)

	// This lets the compiler drop the bounds check in the loop.
	b = b[:len(a)]
	for i := range a {
		a[i] = nextA
		b[i] = nextB

		nextB++
		if nextB == sizeB {
			nextA++
			nextB = 0
		}
	}
}

// walkBatch calls walkPastZeros for the keys of a batch that have a leading zero.
func (p *Permutation) walkBatch(a, b []uint32) {
	for i := range a {
		if uint64(a[i]) < p.lowestA {
			nextA, nextB := p.walkPastZeros(uint64(a[i]), uint64(b[i]))
			a[i], b[i] = uint32(nextA), uint32(nextB)
		}
	}
}

// addRound applies one round of FF1 to a batch of keys: it adds table[b[k]] to each a[k], modulo modulus.
//
// Memory latency limits the speed, and a short loop lets the processor overlap more lookups. The function
// must not be inlined, because the compiler would then keep the loop counter on the stack.
//
//go:noinline
func addRound(a, b, table []uint32, modulus uint32) {
	for k, half := range b[:len(a)] {
		// If sum is below the modulus, the subtraction wraps around, and min picks sum.
		sum := a[k] + table[half]
		a[k] = min(sum, sum-modulus) // sum % modulus, without a division or a branch
	}
}

// spellAll writes the key with the halves a[i] and b[i] to out, for each i. It returns the unfilled
// rest of out. It looks up the characters if there is a table of them, and otherwise computes them.
func (p *Permutation) spellAll(out []byte, a, b []uint32) []byte {
	spelled, length := p.tables.spelled, p.keyLength

	// The table is for the longer half, B. If A is shorter, its entry has a character too many.
	surplusBitsOfA := 8 * uint(length%2)
	bitsOfA := 8 * uint(length/2)

	for i := range a {
		if spelled != nil && len(out) >= 8 {
			// This writes eight bytes. The next key overwrites those that are too many.
			key := uint64(spelled[a[i]]>>surplusBitsOfA) | uint64(spelled[b[i]])<<bitsOfA
			binary.LittleEndian.PutUint64(out, key)
		} else {
			p.spell(out[:length], uint64(a[i]), uint64(b[i]))
		}
		out = out[length:]
	}
	return out
}
