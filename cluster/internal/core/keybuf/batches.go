package keybuf

import (
	"iter"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// A permutation encodes many consecutive positions faster than the same number in short runs. But excluded
// keys cut a lease into short runs. So runs that lie close together are encoded as one batch, including the
// gaps between them, and the keys in the gaps are dropped afterwards.

// cutBatch splits runs into the next batch for encodeBatch and the rest. It may modify runs in place.
//
// A batch spans at most size positions. It also ends at any gap that is longer than the run before the gap,
// so that gaps at most double the work. For example, the runs [0,10) and [12,20) share a batch, but [50,60)
// starts a new one.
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

// isCloseAfter reports whether run follows before, with a gap that is no longer than before.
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
