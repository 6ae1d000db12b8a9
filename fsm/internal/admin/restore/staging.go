package restore

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"time"

	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/erasure"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// stagedKept is how long a staged backup waits for its next part or for the restore, by the replicated clock.
const stagedKept = 10 * time.Minute

var stagedKey = []byte("staged")

func partKey(part uint64) []byte { return binary.BigEndian.AppendUint64(nil, part) }

// Stage stores one part of a backup. It refuses a part that does not follow the stored ones:
// another restore has started, or this one waited too long.
func (r *Restorer) Stage(op *pb.StageBackup) *pb.Result {
	if op.Restore == "" || len(op.Data) == 0 {
		return refusal.New(pb.Code_INVALID, "a part without a restore or without data")
	}
	if op.Part == 0 && !op.Job {
		r.supersede()
		r.staged = &pb.Staged{Restore: op.Restore}
	}
	if r.staged.GetRestore() != op.Restore || r.staged.Parts != op.Part || r.running().Preparing() {
		return refusal.New(pb.Code_NOT_STAGED, "part %d of %s", op.Part, op.Restore)
	}

	erasure.Note(r.tx) // the backup may have deleted links, and the restore may fail
	r.tx.Batch.Put(store.Staging, partKey(op.Part), op.Data)
	r.staged.Parts, r.staged.Time = op.Part+1, r.tx.State.Clock
	r.tx.Put(store.Meta, stagedKey, r.staged)
	r.unpublished = true
	return &pb.Result{Count: r.staged.Parts}
}

func (r *Restorer) dropStaged() {
	for part := range r.staged.GetParts() {
		r.tx.Batch.Delete(store.Staging, partKey(part))
	}
	if r.staged != nil {
		erasure.Note(r.tx)
		r.tx.Batch.Delete(store.Meta, stagedKey)
		r.staged = nil
	}
}

// Sweep deletes a staged backup that has been waiting for too long. For a job, the leader
// decides that.
func (r *Restorer) Sweep() {
	if r.staged != nil && !r.running().Running() && r.tx.State.Clock-r.staged.Time > stagedKept.Milliseconds() {
		r.dropStaged()
	}
}

// stagedReader reads the concatenated parts of the staged backup.
type stagedReader struct {
	rows  schema.Reader
	parts uint64
	next  uint64 // number of the next part
	part  []byte // unread rest of the current part
}

func (r *stagedReader) Read(p []byte) (int, error) {
	if len(r.part) == 0 {
		if r.next == r.parts {
			return 0, io.EOF
		}
		part, ok := r.rows.Get(store.Staging, partKey(r.next))
		if !ok {
			return 0, cmp.Or(r.rows.Err(), fmt.Errorf("%w: part %d of %d is gone", schema.ErrDamaged, r.next, r.parts))
		}
		r.next++
		r.part = append(r.part[:0], part...)
	}

	n := copy(p, r.part)
	r.part = r.part[n:]
	return n, nil
}

// Restamp is the part of SetClock that moves the time of the last staged part from the future
// to now.
func (r *Restorer) Restamp(now int64) {
	if r.staged != nil && r.staged.Time > now {
		r.staged.Time = now
		r.tx.Put(store.Meta, stagedKey, r.staged)
	}
}
