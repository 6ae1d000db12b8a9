package raftlog

import (
	"errors"
	"io"
	"time"

	"github.com/hashicorp/raft"
)

// ErrCorrupt: the log is damaged or lost. Entries that the node has acknowledged may be lost,
// so it must neither vote nor append any more.
var ErrCorrupt = errors.New("the raft log of this node is damaged" + Advice)

// Advice ends the message about damage to raft's files.
const Advice = " (if the cluster has other members, run `kgs cluster rejoin --data-dir DIR`; " +
	"if it is the only member, run `kgs cluster recover --data-dir DIR --yes`)"

const (
	writeDeadline = 5 * time.Second // after this, a write has failed for raft
	deadAfter     = time.Minute     // after this, a write or its rollback is considered stuck, and the node should exit
)

// Config is what Guard needs of its node. All fields are required. The callbacks run under a
// lock: they must neither block nor call into raft or the log.
type Config struct {
	OnStall   func(error)   // writes hang or fail, and the log accepts no more
	OnRecover func()        // writes work again, or may be retried
	OnDead    func(error)   // only a restart can help; may be called more than once
	RaftRuns  func() bool   // raft's main goroutine is running, where nothing recovers a panic
	Leads     func() bool   // this node is the raft leader, so new entries are its own
	Candidate func() []byte // this node as raft names it in a vote if it is a candidate now, or nil
	Disk      Disk          // tells whether there is space for entries
}

// Log is raft's log and its stable store. A write is on disk when it returns nil. After an error it
// may or may not be.
type Log interface {
	raft.LogStore
	raft.StableStore
	io.Closer
}

// batchLog is a write-ahead log, or a wrapper around one.
type batchLog interface {
	SetAll(values map[string][]byte) error
}

// Eraser is a Log that can keep deleted entries in its files, as the write-ahead log does.
type Eraser interface {
	// EraseDeleted removes all entries before the first one from the disk.
	EraseDeleted() error
}

// Disk tells whether there is space for the log. A disk.Guard implements it.
type Disk interface {
	Admit(entries []*raft.Log) error // refuses commands on a full disk
	NoteFull()                       // a write found no space
	Await(error) bool                // NoteFull and a pause; false once the node closes
}
