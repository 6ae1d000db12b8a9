package raftnet

import (
	"io"
	"time"

	"github.com/hashicorp/raft"
)

// Incoming returns the progress of the snapshot that this node is being sent, or the zero value.
func (t *Transport) Incoming() Progress {
	r := t.receiver.Load()
	if r == nil {
		return Progress{}
	}

	if progress, _ := r.installing.get(); progress.Phase != NoTransfer {
		return progress
	}
	if copying := r.copying.Load(); copying != nil {
		progress, _ := copying.get()
		return progress
	}

	// The leader may be gone, or may send parked appends instead of heartbeats.
	if progress, age := r.told.get(); age < time.Duration(t.idle.timeout.Load()) {
		return progress
	}
	return Progress{}
}

// failedAttempt is a snapshot that this node could not receive or install.
type failedAttempt struct {
	err     error
	applied uint64 // raft's applied index at that time
}

// IncomingFailure returns why a snapshot for this node has failed, or nil if the node has made
// progress since. The leader tries again and again, even if the cause needs a person.
func (t *Transport) IncomingFailure() error {
	r := t.receiver.Load()
	if r == nil {
		return nil
	}
	if failed := r.failed.Load(); failed != nil && failed.applied == r.applied() {
		return failed.err
	}
	return nil
}

// Installs reports whether raft's main loop waits for the state machine to restore a snapshot.
func (t *Transport) Installs() bool { return t.Incoming().Phase == Installing }

// noteProgress records what a heartbeat says about a transfer to this node.
func (t *Transport) noteProgress(command any) {
	request, ok := command.(*raft.AppendEntriesRequest)
	if r := t.receiver.Load(); r != nil && ok && IsHeartbeat(request) {
		r.told.set(progressIn(request))
	}
}

// trackedFSM follows the restore of a received snapshot.
type trackedFSM struct {
	raft.BatchingFSM
	transport *Transport
}

// Restore gives up when raft shuts down, because a stop cannot wait for minutes. The next start
// restores the snapshot from its file.
func (f trackedFSM) Restore(stream io.ReadCloser) error {
	r := f.transport.receiver.Load()
	if r == nil || !f.transport.Installs() {
		return f.BatchingFSM.Restore(stream)
	}

	progress, _ := r.installing.get()
	counted := &countingReader{
		Reader: stream,
		report: func(bytes int64) error {
			if f.transport.raft.Load().State() == raft.Shutdown {
				return raft.ErrRaftShutdown
			}
			progress.Count = bytes
			r.installing.set(progress)
			return nil
		},
	}

	return f.BatchingFSM.Restore(struct {
		io.Reader
		io.Closer
	}{counted, stream})
}
