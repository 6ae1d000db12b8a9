package restore

import (
	"errors"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/admin/backup"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/erasure"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Complete applies RestoreBackup, the last command of a restore. It decides whether the backup can be restored,
// and counts what the restore changes. After a success, Pending returns true, and the caller must call Switch to
// put the new state in place.
//
// If Prepare is still building the new state in the background, Complete waits for it. That is faster than
// building the state from scratch.
func (r *Restorer) Complete(op *pb.RestoreBackup) *pb.Result {
	job := r.running()
	switch {
	case !r.tx.Alone:
		return refusal.New(pb.Code_INVALID, "a restore needs a log entry of its own")
	case op.Term != r.tx.Term:
		return refusal.New(pb.Code_NOT_STOPPED, "the hand-out was stopped in term %d, this is term %d", op.Term, r.tx.Term)
	case r.staged == nil ||
		r.staged.Restore != op.Restore ||
		r.staged.Parts != op.Parts, job.Running() && !job.Preparing():
		return refusal.New(pb.Code_NOT_STAGED, "%s, %d parts", op.Restore, op.Parts)
	}

	s := &switchover{db: r.db, tx: r.tx, job: job.RestoreJob, op: op}
	err := s.makePlan()
	if err == nil && s.plan.refused != nil {
		r.fail(pb.RestoreJob_REFUSED, s.plan.refused.Detail)
		return s.plan.refused
	}

	if err == nil {
		if r.switching == nil {
			r.switching = <-r.prepared
		}

		s.preparation = r.switching
		if !s.usePreparation() {
			err = s.build()
		}
	}

	if errors.Is(err, backup.ErrInvalid) {
		r.fail(pb.RestoreJob_REFUSED, "the staged backup is damaged")
		if r.tx.Uses(cmdset.FixedTexts) {
			err = backup.ErrInvalid // the error may contain text of a library, which differs between builds
		}
		return refusal.New(pb.Code_INVALID, "%v", err)
	}

	if err != nil {
		r.tx.Fail(err)
		return &pb.Result{}
	}
	if job.Running() {
		r.endJob(s.plan.result, pb.RestoreJob_NONE, "")
	}

	erasure.Note(r.tx) // the log has the links and edits that the restore discards
	r.pending = s
	r.listener(s.plan.backup.Header.Time, s.plan.ahead)
	return &pb.Result{Restored: s.plan.result}
}

// Pending reports whether the current entry restores a backup. Then Switch must end it.
func (r *Restorer) Pending() bool { return r.pending != nil }

// RevokedTokens returns the tokens that the backup lists as revoked. It needs Pending.
func (r *Restorer) RevokedTokens() []*pb.RevokedToken {
	return r.pending.plan.backup.Header.RevokedTokens
}

// Switch ends the entry, commits the batch, and puts the restored state in the place of the
// current one. It waits for disk space, because a log entry cannot be rejected.
func (r *Restorer) Switch() error {
	s := r.pending
	r.pending = nil
	for {
		err := s.finish()
		if err == nil {
			err = s.install()
		}
		s.close()
		if !r.tx.Batch.AwaitRoom(err) {
			return err
		}
		if err := s.build(); err != nil {
			return err
		}
	}
}

// EndBatch releases the preparation, if an entry of the batch has taken it.
func (r *Restorer) EndBatch() {
	if p := r.switching; p != nil {
		r.switching = nil
		p.close()
		r.prepared <- p
	}
}

// switchover is the work of the entry that completes a restore.
type switchover struct {
	*preparation
	db   *store.DB
	tx   *txn.Txn
	job  *pb.RestoreJob // nil if the restore has none
	op   *pb.RestoreBackup
	plan *plan
}

func (s *switchover) makePlan() (err error) {
	s.plan, err = newPlan(current{rows: s.tx.Batch, state: s.tx.State, index: s.tx.Index, job: s.job, tx: s.tx}, s.op)
	return err
}

// usePreparation updates the prepared draft to the current entry, and reports whether that was
// possible.
func (s *switchover) usePreparation() bool {
	if !s.isFor(s.job) {
		return false
	}
	changes, err := s.tracker.UpTo(s.tx.Batch)
	if err != nil {
		return false
	}
	before := s.view.Cursor()
	defer before.Close()
	return s.draft.update(s.plan, before, changes) == nil && s.draft.rows.Settle() == nil
}

// build builds the whole draft now. It waits for disk space.
func (s *switchover) build() (err error) {
	for {
		s.close()
		if err = s.makePlan(); err == nil {
			s.draft, err = newDraft(s.db, s.plan)
		}
		if !s.tx.Batch.AwaitRoom(err) {
			return err
		}
	}
}

// finish adds what the entry has written since Complete, and the small tables.
func (s *switchover) finish() error {
	changes, err := s.tx.Batch.Changes(followedTables()...)
	if err != nil {
		return err
	}
	if err := s.draft.update(s.plan, s.tx.Batch, changes); err != nil {
		return err
	}
	return s.draft.finish(s.plan)
}

// install makes the draft the current state.
func (s *switchover) install() error {
	rows := s.draft.rows
	if s.job != nil {
		return s.tx.Batch.Switch(s.tx.Index, s.tx.Term, rows)
	}

	// Without a job, the hash chain covers the rows in their order instead of their sum. Only a
	// copy computes that.
	if err := rows.Settle(); err != nil {
		return err
	}

	return s.tx.Batch.Replace(s.tx.Index, s.tx.Term, func(put putFunc) error {
		for _, t := range schema.Tables() {
			if err := copyTable(rows, t, put); err != nil {
				return err
			}
		}
		return nil
	})
}
