package keyspace

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"math/bits"
	"sync"
)

// rounds is the number of Feistel rounds of FF1 (algorithm 7, step 6).
const rounds = 10

// feistel implements the cipher FF1 of NIST SP 800-38G, which encrypts a string to another string of the same
// length and alphabet. It supports only an empty tweak, and the sizes that [Space.Validate] accepts. The step
// numbers and one-letter names in this file come from the standard's algorithms 7 (encrypt) and 8 (decrypt).
//
// FF1 splits a string into a left half A of u characters and a right half B of v characters; B gets the extra
// character of an odd length. feistel keeps each half as a number. For example, the digits "1234567" become A
// = 123 and B = 4567.
type feistel struct {
	aes cipher.Block

	// AES(P) xor Q as two big-endian words, before NUM(B) is XORed into the low one. Only the
	// low word differs between rounds, because it contains i.
	high uint64
	low  [rounds]uint64

	sizeA  uint64     // the number of values of the half A: radix^u
	sizeB  uint64     // the number of values of the half B: radix^v
	moduli [2]divisor // sizeA and sizeB, for even and odd rounds: radix^m (step 6v)
	wide   bool       // y uses the first d = 12 bytes of the PRF block; otherwise d = 8
}

// newFeistel prepares FF1 for strings of the given length, over an alphabet of radix characters. The argument
// block is the AES cipher, keyed with the secret.
//
// In the standard, each round computes a CBC-MAC over a fixed header P and a string Q, which holds the round
// number and one half of the input. Here a half has at most 7 bytes (maxHalf), so Q fits in one AES block,
// and the MAC is AES(AES(P) xor Q). newFeistel computes AES(P) in advance, so a round costs only one AES
// call. Step 6iii, which extends the MAC, needs no further call, because a round uses at most 12 of the MAC's
// 16 bytes.
func newFeistel(block cipher.Block, radix uint64, length int) feistel {
	u := length / 2 // step 1
	v := length - u
	f := feistel{
		aes:   block,
		sizeA: power(radix, u),
		sizeB: power(radix, v),
	}
	f.moduli = [2]divisor{newDivisor(f.sizeA), newDivisor(f.sizeB)}

	// Step 3: b = ceil(ceil(v * log2(radix)) / 8). The inner ceil is the number of bits of the
	// largest half, radix^v - 1.
	halfBytes := (bits.Len64(f.sizeB-1) + 7) / 8
	f.wide = halfBytes > 4 // step 4: d = 4 * ceil(b/4) + 4

	// The PRF of a round is AES(AES(P) xor Q). All of its input except NUM(B) is the same for
	// every key, so it is computed here once.
	high, low := encryptedHeader(block, radix, u, length)
	f.high = high
	for i := range rounds {
		f.low[i] = low ^ uint64(i)<<(8*halfBytes) // step 6i: Q = 0^(15-b) || i || NUM(B)^b
	}
	return f
}

// encryptedHeader returns AES(P), with P from step 5 for an empty tweak.
func encryptedHeader(block cipher.Block, radix uint64, u, length int) (high, low uint64) {
	p := [aes.BlockSize]byte{
		1, 2, 1,
		byte(radix >> 16), byte(radix >> 8), byte(radix),
		rounds,
		byte(u),
	}
	binary.BigEndian.PutUint32(p[8:], uint32(length))
	block.Encrypt(p[:], p[:])
	return binary.BigEndian.Uint64(p[:8]), binary.BigEndian.Uint64(p[8:])
}

// lanes is the number of keys that are encrypted side by side. The ten rounds of one key must run in
// sequence, but different keys are independent, so the processor can overlap their AES calls. More than 64
// lanes are hardly faster.
const lanes = 64

// scratch is the working memory of one call. It is pooled because arguments of cipher.Block, an
// interface, escape to the heap.
type scratch struct {
	a, b  [lanes]uint64
	block [lanes][aes.BlockSize]byte
}

var scratchPool = sync.Pool{New: func() any { return new(scratch) }}

// encrypt encrypts count positions side by side, in place (algorithm 7, step 6). Each has a lane,
// which is its index in the arrays of work. work.a and work.b hold the halves A and B.
func (f *feistel) encrypt(work *scratch, count int) {
	a, b, block := work.a[:count], work.b[:count], work.block[:count]
	for round := range rounds {
		modulus := f.moduli[round%2]
		low := f.low[round]

		// There are three passes, so that the processor can overlap the AES blocks of all lanes.
		for lane, half := range b[:count] {
			f.load(&block[lane], low^half)
		}
		encryptBlocks(f.aes, block)
		f.addOutputs(a, block, modulus)

		// Steps 6viii and 6ix. After an even number of rounds, the halves are back in their arrays.
		a, b = b, a
	}
}

// encryptBlocks encrypts each block in place (step 6ii). If it were inlined, its loop would reload
// all of the caller's variables after each block, and fewer blocks would overlap.
//
//go:noinline
func encryptBlocks(c cipher.Block, blocks [][aes.BlockSize]byte) {
	for i := range blocks {
		c.Encrypt(blocks[i][:], blocks[i][:])
	}
}

// addOutputs adds to each half the output of its block (step 6vi).
func (f *feistel) addOutputs(halves []uint64, blocks [][aes.BlockSize]byte, modulus divisor) {
	blocks = blocks[:len(halves)]
	if f.wide {
		for lane := range halves {
			halves[lane] = modulus.add(halves[lane], f.output(&blocks[lane], modulus))
		}
		return
	}

	// This is the usual case, and the compiler does not inline output.
	for lane := range halves {
		_, y := modulus.divide(binary.BigEndian.Uint64(blocks[lane][:8]))
		halves[lane] = modulus.add(halves[lane], y)
	}
}

// decrypt returns the plaintext of one pair (A, B) (algorithm 8, step 6): the same rounds in
// reverse order, with subtraction.
func (f *feistel) decrypt(work *scratch, a, b uint64) (uint64, uint64) {
	block := &work.block[0]
	for round := rounds - 1; round >= 0; round-- {
		modulus := f.moduli[round%2]
		f.load(block, f.low[round]^a)
		f.aes.Encrypt(block[:], block[:])
		y := f.output(block, modulus)

		// Steps 6vi, 6viii and 6ix.
		difference := b - y
		if b < y {
			difference += modulus.n
		}
		a, b = difference, a
	}

	return a, b
}

// load writes AES(P) xor Q (step 6i) to block. low is its low word.
func (f *feistel) load(block *[aes.BlockSize]byte, low uint64) {
	binary.BigEndian.PutUint64(block[:8], f.high)
	binary.BigEndian.PutUint64(block[8:], low)
}

// output returns y mod modulus, where y is the number in the first d bytes of the PRF block
// (steps 6iii and 6iv).
func (f *feistel) output(block *[aes.BlockSize]byte, modulus divisor) uint64 {
	y := binary.BigEndian.Uint64(block[:8])
	if !f.wide {
		_, y = modulus.divide(y)
		return y
	}

	// y has 96 bits, so it takes a division of two words.
	tail := uint64(binary.BigEndian.Uint32(block[8:12]))
	return bits.Rem64(y>>32, y<<32|tail, modulus.n)
}
