package schema

import (
	"encoding/binary"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/store"
)

// Exclusion is the value of a row in excluded_keys, the table of keys that an admin has told the cluster never to
// issue. It records whether the key may already have been issued when the admin excluded it.
//
// The other tables cannot show that later, because they record only ranges of used keys. For example, the excluded
// key at position 50 lies in the used range [0, 100). The key may have been issued and then excluded, or excluded
// first and then skipped.
type Exclusion byte

// The values of an Exclusion.
const (
	NotExcluded Exclusion = iota // there is no row
	NeverIssued
	MaybeIssued
)

// ExcludedPrefixSize is the number of bytes that the keys of a tier's rows in excluded_keys have in common. A
// key space has one tier for each key length.
const ExcludedPrefixSize = 4 + 1

// ExcludedKey returns the database key for a row of the table excluded_keys. Each row names one excluded key, which
// kgs must never issue.
//
// A key space has one tier for each length of its keys. The arguments are the id of the key space's first tier, the
// number of the excluded key's tier (counted from 0), and the excluded key's position in that tier.
//
// The row cannot simply use the id of the excluded key's tier, because that tier may not exist yet: an admin can
// exclude a key of 7 characters while the key space still has only keys of 6.
func ExcludedKey(id uint32, nth int, pos uint64) []byte {
	key := binary.BigEndian.AppendUint32(make([]byte, 0, ExcludedPrefixSize+8), id)
	return binary.BigEndian.AppendUint64(append(key, byte(nth)), pos)
}

// SplitExcludedKey undoes ExcludedKey.
func SplitExcludedKey(key []byte) (id uint32, nth int, pos uint64) {
	return binary.BigEndian.Uint32(key), int(key[4]), binary.BigEndian.Uint64(key[ExcludedPrefixSize:])
}

// ExcludedRow decodes a row of excluded_keys, if a lookup has found one.
func ExcludedRow(value []byte, ok bool) Exclusion {
	if !ok || len(value) != 1 {
		return NotExcluded
	}
	return Exclusion(value[0])
}

// ScanFunc is the method Scan of a [Reader].
type ScanFunc = func(t store.Table, from, to []byte, fn func(key, value []byte) bool)

// ScanExcluded visits the excluded positions of a run in ascending order, until visit returns
// false.
func ScanExcluded(scan ScanFunc, id uint32, nth int, run keyspace.Run, visit func(pos uint64) bool) {
	scan(store.ExcludedKeys, ExcludedKey(id, nth, run.From), ExcludedKey(id, nth, run.To), func(key, _ []byte) bool {
		return visit(binary.BigEndian.Uint64(key[ExcludedPrefixSize:]))
	})
}
