package keybuf

import (
	"iter"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// Every key is computed from its number, and one long range of numbers is faster to compute than many short
// ranges. But the numbers that the leader reserves come in many short ranges if they have to skip keys that an
// admin excluded.
//
// So this file combines ranges that lie close together into a batch. For example, for [0,10) and [12,20), it
// computes all keys of [0,20) in one go, and then drops keys 10 and 11.

// cutBatch picks the ranges of key numbers whose keys are computed next, as one batch. It returns these
// ranges and the remaining ones, and may modify the given slice. The size argument limits the distance from
// the start of the batch to its end.
//
// Keys in the gaps between a batch's ranges are computed too, and then thrown away. So that the gaps at most
// double the work, a batch ends at any gap that is longer than the range before it. For example, [0,10) and
// [12,20) share a batch, but a third range [50,60) starts a new one.
func cutBatch(runs []keyspace.Run, size uint64) (batch, rest []keyspace.Run) {
	end := runs[0].From + size

	for len(runs) > 0 && runs[0].From < end {
		run := runs[0]
		if len(batch) > 0 && !isCloseAfter(batch[len(batch)-1], run) {
			break
		}

		if run.To > end {
			run.To = end
			runs[0].From = end
		} else {
			runs = runs[1:]
		}
		batch = append(batch, run)
	}
	return batch, runs
}

// isCloseAfter reports whether the second run follows the first, with a gap that is no longer than the first run.
func isCloseAfter(before, run keyspace.Run) bool {
	return before.To <= run.From && run.From-before.To <= before.Len()
}

// encodeBatch computes the keys of a batch from cutBatch, and returns them as grants. It leaves
// out the keys with a blocked word.
func (e Encoder) encodeBatch(how encoding, lease uint64, batch []keyspace.Run) iter.Seq[Grant] {
	return func(yield func(Grant) bool) {
		span := keyspace.Run{From: batch[0].From, To: batch[len(batch)-1].To}
		length := uint64(e.Perm.Space().KeyLength())
		keys := how.keys(span)

		for _, run := range batch {
			from := (run.From - span.From) * length
			to := from + run.Len()*length
			whole := e.grant(lease, run, keys[from:to:to])

			for g := range e.withoutBlocked(whole) {
				if !yield(g) {
					return
				}
			}
		}
	}
}
