package store

import (
	"io"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
)

// These interfaces exist only to keep the build fast. This package's fields and methods use them in place of
// Pebble's own types, and so hide those types from the compiler.
//
// The compiler instantiates every generic type that it can reach through fields and methods, and repeats that work
// in each package that uses the store. A *pebble.DB leads to so many generic types that kgs would take twice as
// long to build.
type (
	// pebbleReader is a *pebble.DB, a *pebble.Snapshot or an indexed *pebble.Batch.
	pebbleReader interface{ io.Closer }

	pebbleBatch interface {
		io.Closer
		Count() uint32
		Empty() bool
		Len() int
		Reader() batchrepr.Reader
		Repr() []byte
		Reset()
	}

	pebbleIterator interface {
		io.Closer
		Error() error
		Key() []byte
		SeekPrefixGE(key []byte) bool
		ValueAndErr() ([]byte, error)
	}

	pebbleCache interface {
		Reserve(n int) (release func())
		Unref()
	}
)

func asDB(r pebbleReader) *pebble.DB               { return r.(*pebble.DB) }
func asBatch(b pebbleBatch) *pebble.Batch          { return b.(*pebble.Batch) }
func asIterator(i pebbleIterator) *pebble.Iterator { return i.(*pebble.Iterator) }
func asCache(c pebbleCache) *pebble.Cache          { return c.(*pebble.Cache) }

func newIterator(r pebbleReader, o *pebble.IterOptions) (*pebble.Iterator, error) {
	return r.(pebble.Reader).NewIter(o)
}
