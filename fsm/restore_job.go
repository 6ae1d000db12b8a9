package fsm

import (
	"bytes"
	"errors"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// maxRestoreJobs is how many restore jobs the state keeps.
const maxRestoreJobs = 16

var jobsRow = []byte("restores")

// RestoreJob is a restore that is running or has ended.
type RestoreJob struct {
	*pb.RestoreJob
	Staged uint64 // number of parts that are staged; 0 once the job has ended
}

// ID returns the id of the job.
func (j RestoreJob) ID() string { return j.GetRequest().GetRestore() }

// Running reports whether the job exists and has not ended.
func (j RestoreJob) Running() bool { return j.RestoreJob != nil && j.EndIndex == 0 }

// Parts returns the number of parts of the backup.
func (j RestoreJob) Parts() uint64 { return (j.Request.Size-1)/uint64(j.Request.PartSize) + 1 }

// Preparing reports whether the job is running and its whole backup is staged.
func (j RestoreJob) Preparing() bool { return j.Running() && j.Staged == j.Parts() }

// RestoreJobs returns the latest jobs, newest first, and a channel that is closed when they may have changed.
// Only the first job can be running. The caller must not modify them.
func (m *Machine) RestoreJobs() ([]RestoreJob, <-chan struct{}) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.publishedJobs, m.jobsChanged
}

// RunningRestore is RestoreJobs for the running job. Without one it returns the zero value.
func (m *Machine) RunningRestore() (RestoreJob, <-chan struct{}) {
	jobs, changed := m.RestoreJobs()
	if len(jobs) == 0 || !jobs[0].Running() {
		return RestoreJob{}, changed
	}
	return jobs[0], changed
}

func (m *Machine) publishJobs() {
	jobs := make([]RestoreJob, len(m.jobs))
	for i, row := range m.jobs {
		jobs[i].RestoreJob = row
	}
	if job := m.job(); job.Running() {
		jobs[0] = job
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.jobsChanged != nil {
		close(m.jobsChanged)
	}
	m.publishedJobs, m.jobsChanged, m.jobsUnpublished = jobs, make(chan struct{}), false
}

func (m *Machine) loadJobs() error {
	row := &pb.RestoreJobs{}
	value, _, err := m.db.Get(store.Meta, jobsRow)
	err = errors.Join(err, proto.Unmarshal(value, row))
	m.jobs = row.Jobs
	return err
}

// job returns the running job, or the zero value. The staged backup belongs to it.
func (m *Machine) job() RestoreJob {
	if len(m.jobs) == 0 || m.jobs[0].EndIndex != 0 {
		return RestoreJob{}
	}
	return RestoreJob{m.jobs[0], m.staged.GetParts()}
}

func (m *Machine) putJobs() {
	m.tx.Put(store.Meta, jobsRow, &pb.RestoreJobs{Jobs: m.jobs})
	m.jobsUnpublished = true
}

func (m *Machine) beginRestore(op *pb.BeginRestore, key *pb.IdempotencyKey) *pb.Result {
	if op.Restore == "" || op.Size == 0 || op.PartSize == 0 {
		return refusal.New(pb.Code_INVALID, "a restore without an id or without a size")
	}
	for _, job := range m.jobs {
		if job.Request.Restore == op.Restore {
			return &pb.Result{Restore: op.Restore}
		}
	}
	if job := m.job(); key != nil && job.GetIdempotency() != nil && job.Idempotency.Key == key.Key {
		if !bytes.Equal(job.Idempotency.Fingerprint, key.Fingerprint) {
			return refusal.New(pb.Code_IDEMPOTENCY_MISMATCH, "the running restore has this key")
		}
		if job.Request.Attended && !op.Attended {
			m.jobs[0] = proto.CloneOf(job.RestoreJob) // readers share the row
			m.jobs[0].Request.Attended = false
			m.putJobs()
		}
		return &pb.Result{Restore: job.ID()}
	}
	m.supersede()
	job := &pb.RestoreJob{Request: op, Idempotency: key, Leader: m.tx.Node, Index: m.tx.Index, Term: m.tx.Term, Time: m.tx.State.Clock}
	if m.tx.Uses(cmdset.RolledBackLogs) {
		job.NextLease = m.tx.State.NextLease
	}
	m.jobs = append([]*pb.RestoreJob{job}, m.jobs[:min(len(m.jobs), maxRestoreJobs-1)]...)
	m.putJobs()
	m.staged = &pb.Staged{Restore: op.Restore, Time: m.tx.State.Clock}
	m.tx.Put(store.Meta, stagedRow, m.staged)
	return &pb.Result{Restore: op.Restore}
}

func (m *Machine) abortRestore(op *pb.AbortRestore) *pb.Result {
	switch job := m.job(); {
	case op.Failure == pb.RestoreJob_NONE:
		return refusal.New(pb.Code_INVALID, "an abort without a reason")
	case !job.Running() || job.ID() != op.Restore:
		return refusal.New(pb.Code_NOT_STAGED, "the restore is not running")
	case op.Failure == pb.RestoreJob_INTERRUPTED && job.Preparing() && !job.Request.Attended:
		return refusal.New(pb.Code_INVALID, "the job no longer depends on a request")
	}
	m.failRestore(op.Failure, op.Detail)
	return &pb.Result{}
}

// supersede makes room for another restore.
func (m *Machine) supersede() {
	m.failRestore(pb.RestoreJob_SUPERSEDED, "another restore was started")
}

// failRestore deletes the staged backup, and ends its job if it has one.
func (m *Machine) failRestore(failure pb.RestoreJob_Failure, detail string) {
	if m.job().Running() {
		m.endJob(nil, failure, refusal.FixedText(detail))
	}
	m.dropStaged()
}

func (m *Machine) endJob(restored *pb.Restored, failure pb.RestoreJob_Failure, detail string) {
	job := proto.CloneOf(m.jobs[0]) // readers share the row
	job.EndIndex, job.EndTime = m.tx.Index, m.tx.State.Clock
	job.Restored, job.Failure, job.Detail = restored, failure, detail
	m.jobs[0] = job
	m.putJobs()
}
