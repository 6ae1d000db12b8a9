package visittable

import (
	"cmp"
	"encoding/binary"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kgs-cluster/kgs/store"
)

// This file maintains the sums of visits (by tag and by domain) before command set 9, that is, in early versions of
// the log's commands. In those versions, visits are not queued, so each log entry with visits changes several sums.
// Rewriting each sum's row would be costly. So the entry writes all its changes as one row of a ring buffer in
// visit_sums.
//
// Each change must reach its sum's own row before the ring overwrites the change. Until then, the change is pending.
// The ring marks the oldest pending change of each sum (firstChange). When the ring is about to overwrite a marked
// change, it settles that sum: it adds all the sum's pending changes to the sum's row at once.

const (
	ringRows = 128
	// Changes beyond these sizes in bytes go directly to their rows.
	maxRingRow, maxRingChange = 32 << 10, 512

	// A row of the ring is a sequence of protobuf fields with these numbers. Each holds the key
	// of a sum with its length, and a tally.
	firstChange, laterChange protowire.Number = 1, 2
)

var ringHead = []byte{0}

func ringKey(slot int) []byte { return []byte{1, byte(slot)} }

// ring is the ring in memory.
type ring struct {
	oldest  int               // the slot that is overwritten next
	pending map[string][]byte // encoded tallies by the key of their sum
}

// readRing returns the pending changes of the wanted sums.
func readRing(r *store.Reader, wanted func(key []byte) bool) (g ring, err error) {
	g.pending = map[string][]byte{}
	head, _, err := r.Get(store.VisitSums, ringHead)
	if len(head) == 0 {
		return g, err
	}

	g.oldest = int(head[0])
	for i := 0; i < ringRows && err == nil; i++ {
		row, _, failed := r.Get(store.VisitSums, ringKey((g.oldest+i)%ringRows))
		err = cmp.Or(failed, eachChange(row, func(first bool, key, tally []byte) {
			// A later change without a first one has been settled.
			if has := g.pending[string(key)]; has != nil || first && wanted(key) {
				g.pending[string(key)] = append(has, tally...)
			}
		}))
	}

	return g, err
}

func eachChange(row []byte, visit func(first bool, key, tally []byte)) error {
	return eachField(row, func(kind protowire.Number, _, change []byte) error {
		key, n := protowire.ConsumeBytes(change)
		if n < 0 {
			return errTally
		}
		visit(kind == firstChange, key, change[n:])
		return nil
	})
}

// writeToRing writes the current entry's changes of the sums with these keys.
func (l *Ledger) writeToRing(keys []string) {
	l.settle(l.ring.oldest)
	var row, tally []byte
	for _, key := range keys {
		change := l.zero()
		l.tx.Fail(addEncoded(change, l.changes[key]))
		tally = appendTally(tally[:0], change)
		if len(tally) > maxRingChange || len(row) > maxRingRow {
			l.addToSum(key, tally, nil)
			continue
		}

		kind := laterChange
		if l.ring.pending[key] == nil {
			kind = firstChange
		}

		l.ring.pending[key] = append(l.ring.pending[key], tally...)
		row = protowire.AppendTag(row, kind, protowire.BytesType)
		row = binary.AppendUvarint(row, uint64(protowire.SizeBytes(len(key))+len(tally)))
		row = append(protowire.AppendString(row, key), tally...)
	}

	l.tx.Batch.Put(store.VisitSums, ringKey(l.ring.oldest), row)
	l.ring.oldest = (l.ring.oldest + 1) % ringRows
	l.tx.Batch.Put(store.VisitSums, ringHead, []byte{byte(l.ring.oldest)})
}

func (l *Ledger) settle(slot int) {
	row, _ := l.tx.Batch.Get(store.VisitSums, ringKey(slot))
	err := eachChange(slices.Clone(row), func(first bool, key, _ []byte) {
		if first {
			tallies := l.ring.pending[string(key)]
			delete(l.ring.pending, string(key))
			l.addToSum(string(key), tallies, nil)
		}
	})
	l.tx.Fail(err)
}

// RemoveRing settles all changes and deletes the ring, at the upgrade to command set 9.
func (l *Ledger) RemoveRing() {
	if !l.tx.Batch.Has(store.VisitSums, ringHead) {
		return
	}
	for slot := range ringRows {
		l.settle(slot)
		l.tx.Batch.Delete(store.VisitSums, ringKey(slot))
	}
	l.tx.Batch.Delete(store.VisitSums, ringHead)
}
