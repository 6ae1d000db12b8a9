package keybuf

import (
	"iter"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

// To encode a position (the number of a key) is to compute its key. Encoding one long run of consecutive
// positions is faster than encoding many short runs. But keys that an admin excluded cut a lease into short
// runs. So the encoder treats runs that lie close together as one batch: it encodes the gaps between them
// too, and then drops the keys in the gaps.

// cutBatch splits runs into the next batch for encodeBatch and the rest. It may modify runs in place.
//
// A batch spans at most size positions. It also ends at any gap that is longer than the run before the gap,
// so that gaps at most double the work. For example, the runs [0,10) and [12,20) share a batch, but a third
// run [50,60) starts a new batch.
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

// isCloseAfter reports whether run follows the run before, and the gap between them is at most before.Len().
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
