package fsm

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/burn"
	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

var stagedRow = []byte("staged")

func partKey(part uint64) []byte { return binary.BigEndian.AppendUint64(nil, part) }

func (m *Machine) loadStaged() error {
	value, ok, err := m.db.Get(store.Meta, stagedRow)
	if m.staged = nil; err != nil || !ok {
		return err
	}
	m.staged = &pb.Staged{}
	return proto.Unmarshal(value, m.staged)
}

// stageBackup stores one part of a backup. It refuses a part that does not follow the stored ones: another
// restore has started, or this one waited too long.
func (m *Machine) stageBackup(op *pb.StageBackup) *pb.Result {
	if op.Restore == "" || len(op.Data) == 0 {
		return refusal.New(pb.Code_INVALID, "a part without a restore or without data")
	}
	if op.Part == 0 && !op.Job {
		m.supersede()
		m.staged = &pb.Staged{Restore: op.Restore}
	}
	if m.staged.GetRestore() != op.Restore || m.staged.Parts != op.Part || m.job().Preparing() {
		return refusal.New(pb.Code_NOT_STAGED, "part %d of %s", op.Part, op.Restore)
	}
	m.tx.Batch.Put(store.Staging, partKey(op.Part), op.Data)
	m.staged.Parts, m.staged.Time = op.Part+1, m.tx.State.Clock
	m.tx.Put(store.Meta, stagedRow, m.staged)
	m.jobsUnpublished = true
	return &pb.Result{Count: m.staged.Parts}
}

func (m *Machine) dropStaged() {
	for part := range m.staged.GetParts() {
		m.tx.Batch.Delete(store.Staging, partKey(part))
	}
	if m.staged != nil {
		m.tx.Batch.Delete(store.Meta, stagedRow)
		m.staged = nil
	}
}

// sweepStaged deletes a staged backup that has been waiting for too long. For a job, the leader decides that.
func (m *Machine) sweepStaged() {
	if m.staged != nil && !m.job().Running() && m.tx.State.Clock-m.staged.Time > stagedKept.Milliseconds() {
		m.dropStaged()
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
			return 0, cmp.Or(r.rows.Err(), fmt.Errorf("%w: part %d of %d is gone", ErrDamaged, r.next, r.parts))
		}
		r.next++
		r.part = append(r.part[:0], part...)
	}
	n := copy(p, r.part)
	r.part = r.part[n:]
	return n, nil
}

// restoreBackup decides whether the backup can be restored and counts what the restore will change.
// replaceState then does it at the end of the entry.
func (m *Machine) restoreBackup(op *pb.RestoreBackup) (*pb.Result, error) {
	switch {
	case !m.tx.Alone:
		return refusal.New(pb.Code_INVALID, "a restore needs a log entry of its own"), nil
	case op.Term != m.tx.Term:
		return refusal.New(pb.Code_NOT_STOPPED, "the hand-out was stopped in term %d, this is term %d", op.Term, m.tx.Term), nil
	case m.staged == nil || m.staged.Restore != op.Restore || m.staged.Parts != op.Parts, m.job().Running() && !m.job().Preparing():
		return refusal.New(pb.Code_NOT_STAGED, "%s, %d parts", op.Restore, op.Parts), nil
	}
	restore := m.mergeAtOnce
	if m.job().Running() {
		restore = m.completeJob
	}
	r, err := restore(op)
	switch {
	case r.refused != nil:
		m.failRestore(pb.RestoreJob_REFUSED, r.refused.Detail)
		return r.refused, nil
	case errors.Is(err, ErrBackup):
		m.failRestore(pb.RestoreJob_REFUSED, "the staged backup is damaged")
		if m.tx.Uses(cmdset.FixedTexts) {
			err = ErrBackup // the error may contain text of a library, which differs between builds
		}
		return refusal.New(pb.Code_INVALID, "%v", err), nil
	case err != nil:
		return nil, err
	}
	m.webhooks.AnnounceRestore(r.backup.header.Time, r.ahead)
	return &pb.Result{Restored: r.result}, nil
}

// mergeAtOnce is restoreBackup without a job, as all restores were before version 5.
func (m *Machine) mergeAtOnce(op *pb.RestoreBackup) (*restoration, error) {
	r := newRestoration(m.present(), op)
	r.m = m
	err := r.run(discardRow)
	if err == nil && r.refused == nil {
		m.restoring = func(index, term uint64) error { return m.tx.Batch.Replace(index, term, r.run) }
	}
	return r, err
}

// replaceState ends an entry that restores a backup. When it returns, the store and the
// machine have the new state.
func (m *Machine) replaceState(index, term uint64) error {
	replace := m.restoring
	m.restoring = nil
	m.cache.ForgetAll()
	if err := replace(index, term); err != nil {
		return err
	}
	m.tx.Batch.Close()
	if err := m.load(); err != nil {
		return err
	}
	m.tx.Batch = m.db.NewBatch()
	return nil
}

// MayRestore checks the header of a backup. It returns an error if a restore of the backup would certainly be
// refused.
func (m *Machine) MayRestore(h *pb.BackupHeader, floors Floors) error {
	if used := m.Version(); h.Version > used {
		return ResultError(tooNew(h, used))
	}
	state, err := m.State()
	if err != nil {
		return err
	}
	ahead := h.ClusterId == state.ClusterId && cmdset.Of(state) >= cmdset.Recoveries && lostlog.IsAhead(h, state, m.Applied())
	if h.ClusterId != state.ClusterId || ahead {
		if refused := burn.Floors(floors).RefuseIncomplete(h, state, ahead); refused != nil {
			return ResultError(refused)
		}
	}
	return refusalError(burn.Floors(floors).RefuseUnfit(h.Keyspaces, cmdset.Of(state)))
}

// tooNew refuses a backup that uses a newer version of the command set than this cluster.
func tooNew(h *pb.BackupHeader, used uint32) *pb.Result {
	return refusal.New(pb.Code_RESTORE_REFUSED, "its cluster used commands of version %d, this one uses version %d until all its nodes have been upgraded", h.Version, used)
}

// stagedKept is how long a staged backup waits for its next part or for the restore, by the machine's clock.
const stagedKept = SessionIdle
