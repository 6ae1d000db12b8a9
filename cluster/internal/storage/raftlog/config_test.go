package raftlog

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
)

// withDefaults fills in what a test has left out: raft runs and follows, and the disk has space.
func (c Config) withDefaults() Config {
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

// unlimited is a disk that is never full.
type unlimited struct{}

func (unlimited) Admit([]*raft.Log) error { return nil }
func (unlimited) NoteFull()               {}
func (unlimited) Await(error) bool {
	time.Sleep(disk.RetryInterval)
	return true
}
