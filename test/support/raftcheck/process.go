package raftcheck

import (
	"fmt"
	"math"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/sim/disk"
)

// Process is one run of a node, from its start to its end.
type Process struct {
	member
	judge  *Judge
	addr   string
	drive  *disk.Disk
	notify func(Event)

	node    inside   // nil until Opened
	history *history // nil until the log has an entry
	ended   bool
	ledIn   uint64 // the latest term in which it has led

	base    uint64  // index of the snapshot with which raft has started, or that it has installed last
	offered offered // the snapshot that raft has created last

	// In these cases raft rightly believes something else than what is on the disk.
	hasFailed    bool // the node is about to exit
	writeFailed  bool // until the next write succeeds
	isInstalling bool // until an installation succeeds
}

// inside is what the judge asks a running node. No method blocks.
type inside interface {
	term() uint64
	leads() bool
	lastIndex() uint64           // of the log
	servers() []raft.Server      // the list that raft uses
	state() position             // the last command in the state
	diskOf(raft.ServerID) diskID // according to the state; "" if it has no such row
}

// Event is a step of raft that a test may follow with a fault.
type Event string

const (
	Campaigns  Event = "campaigns"
	Votes      Event = "votes"
	Leads      Event = "leads"
	StoresList Event = "stores a member list"
	Truncates  Event = "truncates its log"
	Installs   Event = "installs a snapshot"
)

// End stops watching the process. To crash one, cut it off the network, call End, and then copy its disk. In that
// order, the judge has seen all that others have heard of, and nothing that the copy lacks.
func (p *Process) End() {
	p.observe(func() { p.ended = true })
}

// Leads returns the term in which raft leads, or 0.
func (p *Process) Leads() (term uint64) {
	p.observe(func() {
		if p.node != nil && p.node.leads() {
			term = p.node.term()
		}
	})
	return term
}

// HasJoined reports whether a committed member list has had a seat for the process's disk.
func (p *Process) HasJoined() (hasJoined bool) {
	p.observe(func() {
		isSeated := func(l *list) bool { return l.seats[p.id] == p.disk }
		hasJoined = p.history != nil && slices.ContainsFunc(p.history.inForce, isSeated)
	})
	return hasJoined
}

// Acknowledged records that the process has given a key or an alias to a client.
func (p *Process) Acknowledged(key string) {
	p.observe(func() {
		// A node can forward requests before it has an entry.
		h := p.history
		if h == nil {
			return
		}

		if h.acknowledged[key] {
			p.violate(Once, "acknowledges %s, which a client has got before", key)
		}
		h.acknowledged[key] = true
	})
}

// observe runs f under the judge's lock, unless the process has ended.
func (p *Process) observe(f func()) {
	p.judge.mu.Lock()
	defer p.judge.mu.Unlock()

	if !p.ended {
		f()
	}
}

func (p *Process) violate(check Check, format string, args ...any) {
	p.judge.report(Violation{check, fmt.Sprintf("%s %s", p.member, fmt.Sprintf(format, args...))})
}

// starting is called when the disk is open and raft is about to start. The log may have entries that no process
// has reported, because a crash has interrupted their write.
func (p *Process) starting() {
	p.disk, _ = readIdentity(p.drive.Files())
	p.base, _ = p.drive.NewestSnapshot()
	p.judge.listening[p.addr] = p

	entries := p.drive.Log.UpTo(math.MaxUint64 - 1)
	if len(entries) == 0 && p.base == 0 {
		return
	}

	p.findHistory()
	for i := range entries {
		p.recordList(&entries[i])
		p.history.hold(p.member, positionOf(&entries[i]))
	}
}

// findHistory sets p.history. A node knows its cluster before it stores anything of it.
func (p *Process) findHistory() {
	if p.history != nil {
		return
	}

	_, from := readIdentity(p.drive.Files())
	p.history = p.judge.histories[from]
	if p.history != nil {
		return
	}

	p.history = newHistory()
	p.judge.histories[from] = p.history
	if from.recovery != 0 {
		_, p.history.inherited = p.drive.End()
	}
}

// isInDoubt reports whether raft and the disk may differ.
func (p *Process) isInDoubt() bool { return p.hasFailed || p.writeFailed || p.isInstalling }

// covered returns the index up to which snapshots stand for the log.
func (p *Process) covered() uint64 { return max(p.base+1, p.drive.Log.First()) - 1 }

// logEnd returns the index up to which the entries on the disk count. A node only hides those that it truncates, and
// removes them with its next write.
func (p *Process) logEnd() uint64 {
	if p.node == nil {
		return math.MaxUint64
	}
	return p.node.lastIndex()
}

// has reports whether the log or a snapshot has a committed entry.
func (p *Process) has(at position) bool {
	// In this order, a concurrent compaction cannot hide the entry.
	isInLog := at.index <= p.logEnd() && p.drive.Log.TermAt(at.index) == at.term
	return isInLog || at.index <= p.covered()
}
