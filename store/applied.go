package store

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2"
)

// Applied is the log position up to which entries have been applied to a state.
type Applied struct {
	Index uint64 // of the last applied entry
	Term  uint64 // of that entry
	// Chain is a running hash of all writes of all entries so far. Replicas at the same index must have the
	// same chain, no matter how they grouped the entries into batches. Extending the chain is cheap, because
	// it hashes only the new entry's writes. View.Digest, in contrast, scans all rows.
	Chain uint64
}

// next returns the log position after one more entry, and extends Chain with that entry's writes. The writes come as
// two hashes: "adds" covers the entry's calls of Batch.Add, and "puts" covers all its other writes. Each write is
// hashed in Pebble's batch encoding (kind, key length, key, value length, value).
//
// Chain does not cover the term, which is not part of the state.
func (a Applied) next(index, term, adds, puts uint64) Applied {
	var b [32]byte
	binary.BigEndian.PutUint64(b[:], a.Chain)
	binary.BigEndian.PutUint64(b[8:], index)
	binary.BigEndian.PutUint64(b[16:], adds)
	binary.BigEndian.PutUint64(b[24:], puts)
	return Applied{Index: index, Term: term, Chain: xxhash.Sum64(b[:])}
}

// The encoding of the applied row: layout version, then index, term and chain, big-endian.
const (
	layoutVersion = 1
	appliedSize   = 1 + 3*8
)

var appliedKey = []byte{byte(internal)}

func (a Applied) encode() []byte {
	b := append(make([]byte, 0, appliedSize), layoutVersion)
	b = binary.BigEndian.AppendUint64(b, a.Index)
	b = binary.BigEndian.AppendUint64(b, a.Term)
	return binary.BigEndian.AppendUint64(b, a.Chain)
}

func decodeApplied(b []byte) (Applied, error) {
	if len(b) > 0 && b[0] != layoutVersion {
		return Applied{}, fmt.Errorf("%w: layout version %d, this version of kgs reads %d", ErrVersion, b[0], layoutVersion)
	}
	if len(b) != appliedSize {
		return Applied{}, fmt.Errorf("%w: applied row of %d bytes", ErrCorrupt, len(b))
	}
	return Applied{
		Index: binary.BigEndian.Uint64(b[1:]),
		Term:  binary.BigEndian.Uint64(b[9:]),
		Chain: binary.BigEndian.Uint64(b[17:]),
	}, nil
}

// readApplied reads the applied row, or returns the zero value if nothing has been committed yet.
func readApplied(r pebble.Reader) (Applied, error) {
	value, closer, err := r.Get(appliedKey)
	if errors.Is(err, pebble.ErrNotFound) {
		return Applied{}, nil
	}
	if err != nil {
		return Applied{}, err
	}
	a, err := decodeApplied(value)
	return a, errors.Join(err, closer.Close())
}
