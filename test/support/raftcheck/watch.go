package raftcheck

import (
	"cmp"
	"encoding/binary"
	"io"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/sim/disk"
)

// Watch makes cfg that of a watched process on a disk. Open the node with it, and then call Opened.
//
// notify may be nil. It runs on raft's goroutines, so it must neither block nor call the judge.
func (j *Judge) Watch(cfg *cluster.Config, drive *disk.Disk, notify func(Event)) *Process {
	p := &Process{
		member: member{id: raft.ServerID(cfg.NodeID)},
		judge:  j,
		addr:   cmp.Or(cfg.ClusterAdvertise, cfg.ClusterAddr),
		drive:  drive,
		notify: notify,
	}
	if notify == nil {
		p.notify = func(Event) {}
	}

	cfg.Disk = watchedDisk{drive, p}
	WrapLog(cfg, func(inner raft.LogStore) raft.LogStore {
		p.observe(p.starting)
		return watchedLog{inner, p}
	})
	WrapFSM(cfg, func(inner raft.BatchingFSM) raft.BatchingFSM { return watchedFSM{inner, p} })
	WrapSnapshots(cfg, func(inner raft.SnapshotStore) raft.SnapshotStore { return watchedSnapshots{inner, p} })

	fatal := cfg.Fatal
	cfg.Fatal = func(err error) {
		p.observe(func() { p.hasFailed = true })
		if fatal != nil {
			fatal(err)
		}
	}
	return p
}

// Opened gives the judge the node that cluster.Open has returned.
func (p *Process) Opened(node *cluster.Node) {
	p.observe(func() { p.opened(lookInside(node)) })
	watchAppends(node, func(request *raft.AppendEntriesRequest) {
		p.observe(func() { p.receiving(request) })
	})
}

// watchedLog shows the judge the entries that raft writes.
type watchedLog struct {
	raft.LogStore
	p *Process
}

func (l watchedLog) StoreLog(entry *raft.Log) error {
	return l.store([]*raft.Log{entry}, func() error { return l.LogStore.StoreLog(entry) })
}

func (l watchedLog) StoreLogs(entries []*raft.Log) error {
	return l.store(entries, func() error { return l.LogStore.StoreLogs(entries) })
}

func (l watchedLog) store(entries []*raft.Log, write func() error) error {
	l.p.observe(func() { l.p.storing(entries) })
	err := write()
	l.p.observe(func() { l.p.stored(entries, err) })
	return err
}

func (l watchedLog) DeleteRange(from, to uint64) error {
	isTruncation := l.p.drive.Log.TermAt(to+1) == 0
	err := l.LogStore.DeleteRange(from, to)

	l.p.observe(func() {
		if err != nil {
			l.p.writeFailed = true
		} else if isTruncation {
			l.p.notify(Truncates)
		}
	})
	return err
}

// watchedFSM shows the judge what raft applies and restores.
type watchedFSM struct {
	raft.BatchingFSM
	p *Process
}

func (f watchedFSM) ApplyBatch(entries []*raft.Log) []any {
	f.p.observe(func() { f.p.applying(entries) })
	return f.BatchingFSM.ApplyBatch(entries)
}

func (f watchedFSM) Restore(stream io.ReadCloser) error {
	f.p.observe(f.p.installing)
	err := f.BatchingFSM.Restore(stream)
	if err == nil {
		f.p.observe(f.p.installed)
	}
	return err
}

// watchedSnapshots shows the judge what raft believes of a snapshot.
type watchedSnapshots struct {
	raft.SnapshotStore
	p *Process
}

func (s watchedSnapshots) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64, peers raft.Transport) (raft.SnapshotSink, error) {
	s.p.observe(func() { s.p.creating(position{index, term}, members.Servers) })
	return s.SnapshotStore.Create(version, index, term, members, membersIndex, peers)
}

// watchedDisk shows the judge the votes.
type watchedDisk struct {
	*disk.Disk
	p *Process
}

func (d watchedDisk) OpenLog(dir string) (cluster.Log, error) {
	log, err := d.Disk.OpenLog(dir)
	if err != nil {
		return nil, err
	}
	return watchedVotes{log.(votingLog), d.p}, nil
}

// votingLog is a log that stores a vote in one write, and can erase entries.
type votingLog interface {
	cluster.Log
	EraseDeleted() error
	SetAll(values map[string][]byte) error
}

type watchedVotes struct {
	votingLog
	p *Process
}

func (l watchedVotes) SetAll(values map[string][]byte) error {
	candidate, isVote := values[disk.CandidateKey]
	if !isVote {
		return l.votingLog.SetAll(values)
	}

	var event Event
	term := binary.LittleEndian.Uint64(values[disk.VoteTermKey])
	l.p.observe(func() { event = l.p.voting(term, string(candidate)) })

	err := l.votingLog.SetAll(values)
	if err == nil {
		l.p.observe(func() { l.p.notify(event) })
	}
	return err
}
