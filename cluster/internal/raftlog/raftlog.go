// Package raftlog stores raft's log. It guards the log against a disk that hangs, fails or is full:
// writes return in time, and the log always contains exactly what raft believes that it contains.
package raftlog

import (
	"cmp"
	"errors"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/disk"
)

// ErrCorrupt: the log is damaged or lost. Entries that the node has acknowledged may be lost, so it must
// neither vote nor append any more.
var ErrCorrupt = errors.New("the raft log of this node is damaged" + Advice)

// Advice ends the message about damage to raft's files.
const Advice = " (if the cluster has other members, start this node once with --wipe-and-rejoin; " +
	"if it is the only member, run `kgs cluster recover --data-dir DIR --yes`)"

// Config sets the time limits for writes to the log, and the callbacks for stalls. The callbacks
// run under a lock: they must neither block nor call into raft or the log.
type Config struct {
	WriteDeadline time.Duration // after this, a write has failed for raft; default 5 s
	DeadAfter     time.Duration // after this, a write or its rollback is considered stuck, and the node should exit; default 60 s
	OnStall       func(error)   // writes hang or fail, and the log accepts no more
	OnRecover     func()        // writes work again, or may be retried
	OnDead        func(error)   // only a restart can help; may be called more than once
	RaftRuns      func() bool   // raft's main goroutine is running, where nothing recovers a panic
	Leads         func() bool   // this node is the raft leader, so new entries are its own; default: never
	Candidate     func() []byte // this node as raft names it in a vote if it is a candidate now, or nil; default: nil
	Disk          Disk          // tells whether there is space for entries; default: always
}

func (c Config) withDefaults() Config {
	c.WriteDeadline = cmp.Or(c.WriteDeadline, 5*time.Second)
	c.DeadAfter = max(cmp.Or(c.DeadAfter, time.Minute), c.WriteDeadline)
	if c.OnStall == nil {
		c.OnStall = func(error) {}
	}
	if c.OnRecover == nil {
		c.OnRecover = func() {}
	}
	if c.RaftRuns == nil {
		c.RaftRuns = func() bool { return true }
	}
	if c.Leads == nil {
		c.Leads = func() bool { return false }
	}
	if c.Candidate == nil {
		c.Candidate = func() []byte { return nil }
	}
	if c.OnDead == nil {
		c.OnDead = func(error) {}
	}
	if c.Disk == nil {
		c.Disk = unlimited{}
	}
	return c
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

// Disk tells whether there is space for the log. A disk.Guard implements it.
type Disk interface {
	Admit(entries []*raft.Log) error // refuses commands on a full disk
	NoteFull()                       // a write found no space
	Await(error) bool                // NoteFull and a pause; false once the node closes
}

// unlimited is a disk that is never full.
type unlimited struct{}

func (unlimited) Admit([]*raft.Log) error { return nil }
func (unlimited) NoteFull()               {}
func (unlimited) Await(error) bool        { time.Sleep(disk.RetryInterval); return true }
