package fsm

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// history is a log with what a machine that took it entry by entry answered.
type history struct {
	entries []LogEntry
	results [][]*pb.Result
	applied []store.Applied
	digests [][32]byte

	promises *promises
}

// replica applies a history in its own way.
type replica struct {
	*driver
	h    *history
	next int // index of the next entry

	saved     []byte // a snapshot taken before entry savedNext; nil if there is none
	savedNext int
}

// take applies the next n entries in one batch, after repeating the last ones that it has already applied.
func (r *replica) take(n, had int) {
	r.t.Helper()
	from, to := max(r.next-had, 0), min(r.next+n, len(r.h.entries))
	results, err := r.m.Apply(r.h.entries[from:to])
	check.NoError(r.t, err)
	for i, got := range results {
		for j := range got {
			want := r.h.results[from+i][j]
			if recalled := from+i < r.next; recalled &&
				(got[j].Code == pb.Code_OUTCOME_UNKNOWN || slices.Contains(transientCodes, want.Code) || got[j].Index > r.h.entries[from+i].Index) {
				continue // the result has been deleted or was never stored, or it belongs to a later copy of the request
			}
			if !proto.Equal(got[j], want) {
				r.t.Fatalf("entry %d, command %d: got %v, want %v", from+i, j, got[j], want)
			}
		}
	}
	r.next = to
	r.compare()
	r.prepare() // the history was applied without preparations
}

// compare compares the state with that of the history at the same index.
func (r *replica) compare() {
	r.t.Helper()
	if r.next == 0 {
		return
	}
	if got, want := r.m.db.Applied(), r.h.applied[r.next-1]; got != want {
		r.t.Fatalf("after entry %d: at %v, want %v", r.next-1, got, want)
	}
	if r.digest() != r.h.digests[r.next-1] {
		r.t.Fatalf("after entry %d: the chains are equal, but the states differ", r.next-1)
	}
}

// crash simulates a power loss: only a prefix of the writes remains.
func (r *replica) crash(percent int, seed uint64) {
	r.t.Helper()
	after := r.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rand.New(rand.NewPCG(seed, 1))})
	r.close()
	r.fs = after
	r.open()
	for r.next = 0; r.next < len(r.h.applied) && r.h.applied[r.next].Index <= r.m.Applied(); {
		r.next++
	}
	r.compare()
}

// rewind restores an older snapshot in the same machine.
func (r *replica) rewind() {
	r.t.Helper()
	if r.saved == nil {
		r.saved, r.savedNext = r.stream(), r.next
		return
	}
	check.NoError(r.t, r.m.Restore(bytes.NewReader(r.saved)))
	r.next, r.saved = r.savedNext, nil
	r.compare()
}

// move continues in a new machine with the snapshot of this one.
func (r *replica) move() {
	r.t.Helper()
	stream := r.stream()
	r.close()
	r.fs = vfs.NewCrashableMem()
	r.open()
	check.NoError(r.t, r.m.Restore(bytes.NewReader(stream)))
	r.compare()
}

// P8: replicas that have applied the same entries have the same state and have returned the same results, no
// matter how the entries were batched and what happened in between. The logs have backups and restores among all
// else, and the first replica is compared with the model.
func TestReplicasAreEqual(t *testing.T) {
	t.Parallel()
	runs, restores := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(evenly(t))
		w.backups, w.replicated = &backups{}, true
		h := play(t, w, times(10+w.draw(70, "entries")))
		runs, restores = runs+1, restores+h.promises.restores

		batched := &replica{driver: emptyDriver(t), h: h}
		defer func() { batched.close() }()
		for batched.next < len(h.entries) {
			batched.take(rapid.IntRange(1, 20).Draw(t, "batch"), 0)
		}

		tossed := &replica{driver: emptyDriverWith(t, smallStore), h: h}
		defer func() { tossed.close() }()
		for tossed.next < len(h.entries) {
			had := 0
			switch rapid.IntRange(0, 7).Draw(t, "event") {
			case 1:
				tossed.reopen()
				had = rapid.IntRange(0, 5).Draw(t, "replayed")
			case 2:
				tossed.crash(rapid.SampledFrom([]int{0, 50, 100}).Draw(t, "kept"), rapid.Uint64().Draw(t, "seed"))
			case 3:
				tossed.move()
				had = rapid.IntRange(0, 5).Draw(t, "replayed")
			case 4:
				tossed.rewind()
				had = rapid.IntRange(0, 5).Draw(t, "replayed")
			case 5:
				check.NoError(t, tossed.m.db.Flush())
			}
			tossed.take(rapid.IntRange(1, 10).Draw(t, "batch"), had)
		}
	})
	if restores < runs/5 { // a short run has fewer
		t.Errorf("only %d restores in %d runs", restores, runs)
	}
}

// transientCodes are the refusals that the machine does not store.
var transientCodes = []pb.Code{pb.Code_NOT_ENOUGH_UNUSED, pb.Code_GENERATED_KEY_BOUND, pb.Code_NOT_STAGED, pb.Code_NOT_STOPPED,
	pb.Code_URLS_NOT_INDEXED, pb.Code_ALIASES_NOT_CLAIMED}
