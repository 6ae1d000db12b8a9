package load

import (
	"errors"
	"math/rand/v2"
	"sync"
)

// maxKey is the length of the longest key that Keys can store.
const maxKey = 15

// Keys are the keys of links to read. Each takes 16 bytes without pointers, so even ten million
// do not slow down the generator.
type Keys struct {
	mu   sync.Mutex
	keys []key
}

type key struct {
	length uint8
	text   [maxKey]byte
}

var errLongKey = errors.New("a generated key has more than 15 characters")

// Len returns the number of keys.
func (k *Keys) Len() int {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.keys)
}

// Append adds all keys of others. It must not be called after the first read.
func (k *Keys) Append(others *Keys) { k.keys = append(k.keys, others.keys...) }

// Add adds the key of an existing link. It must not be called after the first read.
func (k *Keys) Add(key string) error { return k.add([][]byte{[]byte(key)}) }

// add is safe for concurrent use. at and choosers may only be used after the last add.
func (k *Keys) add(texts [][]byte) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, text := range texts {
		if len(text) > maxKey {
			return errLongKey
		}
		entry := key{length: uint8(len(text))}
		copy(entry.text[:], text)
		k.keys = append(k.keys, entry)
	}
	return nil
}

func (k *Keys) at(i int) []byte { return k.keys[i].text[:k.keys[i].length] }

// DefaultSkew is the default skew of reads. With a million links, the most popular one gets 12%
// of the reads and the first hundred get 53%.
const DefaultSkew = 1.1

// chooser returns a function that draws random indexes below n, which select keys in their order of creation. If skew
// is 0, the distribution is uniform. Otherwise it is a Zipf distribution with the exponent skew, which must be above 1.
// The oldest keys are then the most popular. They are still spread over the whole store, because the store does not
// sort keys by age.
func chooser(n int, skew float64, random *rand.Rand) func() int {
	if skew == 0 {
		return func() int { return random.IntN(n) }
	}
	zipf := rand.NewZipf(random, skew, 1, uint64(n-1))
	return func() int { return int(zipf.Uint64()) }
}
