package fsm

import (
	"errors"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Command returns the command that completes the job. The leader has to set its term.
func (j RestoreJob) Command() *pb.Command {
	op := &pb.RestoreBackup{Restore: j.ID(), Parts: j.Parts(), Floor: j.Request.Floor, Floors: j.Request.Floors, Grow: true,
		Jumps: j.Request.Jumps, AutoFloor: j.Request.AutoFloor}
	return &pb.Command{Idempotency: j.Idempotency, Token: j.Request.Token, Op: &pb.Command_RestoreBackup{RestoreBackup: op}}
}

// switchover is the work of the entry that completes a job. It holds the preparation until the batch ends.
type switchover struct {
	*preparation
	m   *Machine
	job RestoreJob
	op  *pb.RestoreBackup
	r   *restoration
}

// completeJob is restoreBackup for a job. It waits for a running PrepareRestore, which is faster than
// starting over.
func (m *Machine) completeJob(op *pb.RestoreBackup) (*restoration, error) {
	r, err := planRestore(m.present(), op)
	if err != nil || r.refused != nil {
		return r, err
	}
	if m.switching == nil {
		m.switching = <-m.prepared
	}
	s := &switchover{preparation: m.switching, m: m, job: m.job(), op: op, r: r}
	if !s.usePreparation() {
		if err := s.build(); err != nil {
			return r, err
		}
	}
	m.endJob(s.r.result, pb.RestoreJob_NONE, "")
	m.restoring = s.finish
	return s.r, nil
}

// endSwitch releases the preparation.
func (m *Machine) endSwitch() {
	if p := m.switching; p != nil {
		m.switching = nil
		p.close()
		m.prepared <- p
	}
}

// usePreparation updates the prepared draft to the current entry, and reports whether that was possible.
func (s *switchover) usePreparation() bool {
	if s.draft == nil || s.draft.job.Index != s.job.Index {
		return false
	}
	changes, err := s.tracker.UpTo(s.m.tx.Batch)
	if err != nil {
		return false
	}
	before := s.view.Cursor()
	defer before.Close()
	return s.draft.update(s.r, before, changes) == nil && s.draft.rows.Settle() == nil
}

// build builds the whole draft now. It waits for disk space, because a log entry cannot be rejected.
func (s *switchover) build() (err error) {
	for {
		s.close()
		if s.r, err = planRestore(s.m.present(), s.op); err == nil {
			s.draft, err = newDraft(s.m.db, s.job, s.r)
		}
		if !s.m.tx.Batch.AwaitRoom(err) {
			return err
		}
	}
}

// finish ends the entry and makes the draft the current state.
func (s *switchover) finish(index, term uint64) error {
	for {
		err := s.addRest()
		if err == nil {
			err = s.m.tx.Batch.Switch(index, term, s.draft.rows)
		}
		if s.close(); !s.m.tx.Batch.AwaitRoom(err) {
			return err
		}
		if err := s.build(); err != nil {
			return err
		}
	}
}

// addRest adds the small tables to the draft, and the rows of large ones that the entry itself has changed.
func (s *switchover) addRest() error {
	r, rows := s.r, s.draft.rows
	changes, err := s.m.tx.Batch.Changes(store.Idempotency, store.Webhooks)
	if err = errors.Join(err, s.draft.update(r, s.m.tx.Batch, changes)); err != nil {
		return err
	}
	if err := s.draft.freeSpared(r); err != nil {
		return err
	}
	r.m, r.put = s.m, func(t store.Table, key, value []byte) error {
		rows.Put(t, key, value)
		return rows.Err()
	}
	return r.do(r.putKeyspaces, r.keepNodes, s.mergeDomains, r.keeping(store.Sessions, store.Requests, store.Tokens), r.keepJobs, r.putState)
}
