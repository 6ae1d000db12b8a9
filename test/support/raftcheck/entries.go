package raftcheck

import (
	"math"

	"github.com/hashicorp/raft"
)

// storing is called before raft stores entries. That is on its main loop, so its role and its member list are
// settled.
func (p *Process) storing(entries []*raft.Log) {
	p.findHistory()
	if p.node != nil && p.node.leads() && p.node.term() != p.ledIn {
		p.elected(p.node.term())
	}
	p.checkList()

	for _, entry := range entries {
		p.checkAuthorHas(entry)
		p.recordList(entry)
	}
}

// receiving is called for each append, even if raft is about to refuse it.
func (p *Process) receiving(request *raft.AppendEntriesRequest) {
	for _, entry := range request.Entries {
		if entry.Term > request.Term {
			p.violate(OwnTerm, "gets %s from the leader of term %d", positionOf(entry), request.Term)
			return
		}
	}
}

// checkAuthorHas checks an entry if it is a member list of another process. Founders write the first one themselves.
func (p *Process) checkAuthorHas(entry *raft.Log) {
	at := positionOf(entry)
	if l := p.history.lists[at]; l != nil && !l.isFirst() && len(p.history.holders[at]) == 0 {
		p.violate(ListAfterAuthor, "stores the list %s, which its author has not stored", l)
	}
}

// stored is called before raft learns the result of the write.
func (p *Process) stored(entries []*raft.Log, err error) {
	p.writeFailed = err != nil
	if err != nil {
		return
	}

	for _, entry := range entries {
		p.history.hold(p.member, positionOf(entry))
		if entry.Type == raft.LogConfiguration {
			p.notify(StoresList)
		}
	}

	// A new disk that catches up passes the lists of its predecessor.
	l := p.storedList()
	if l != nil && !p.history.isSeatedAfter(p.member, l.at.index) && !p.useSeat(l, p.member) {
		p.violate(seatCheck(l), "stores %s, but the list %s means disk %.6s",
			positionOf(entries[len(entries)-1]), l, l.seats[p.id])
	}
}

// recordList records an entry if it is a new member list. The first process to store a list is its author.
func (p *Process) recordList(entry *raft.Log) {
	h, at := p.history, positionOf(entry)
	if entry.Type != raft.LogConfiguration {
		return
	}

	// A founder that has lost the first entry writes it again, perhaps in another order.
	isLost := at.index == 1 && len(h.holders[at]) == 0
	if h.lists[at] != nil && !isLost {
		return
	}

	l := &list{at: at, servers: raft.DecodeConfiguration(entry.Data).Servers}
	h.lists[at] = l

	switch {
	case l.isFirst() && h.inherited == 0:
		l.seats = h.founders
	case p.node != nil:
		l.seats = map[raft.ServerID]diskID{}
		for _, s := range l.servers {
			l.seats[s.ID] = p.node.diskOf(s.ID)
		}
	}
}

// useSeat reports whether a member may act for its id in a list. It gets a founder's seat that is still free.
func (p *Process) useSeat(l *list, m member) bool {
	if l.isFirst() && p.history.founders[m.id] == "" {
		p.history.founders[m.id] = m.disk
	}
	return !l.isTaken(m)
}

// seatCheck returns the invariant that is broken if a disk uses another one's seat in the list.
func seatCheck(l *list) Check {
	if l.isFirst() {
		return Founders
	}
	return OwnSeat
}

// storedList returns the latest member list in the log or the snapshot, or nil if the judge does not know it.
func (p *Process) storedList() *list {
	_, index := p.drive.Log.MembersUpTo(p.logEnd())
	if term := p.drive.Log.TermAt(index); term != 0 && index > p.base {
		return p.history.lists[position{index, term}]
	}
	return p.history.listAt(p.covered())
}

// checkList checks the member list that raft uses. Call it on raft's main loop.
func (p *Process) checkList() {
	if p.node == nil || p.isInDoubt() {
		return
	}

	used := p.node.servers()
	if l := p.storedList(); l != nil && !l.matches(used) {
		p.violate(LatestList, "uses the list %s, but has stored %s", describe(used), l)
	}
}

// applying is called before the state machine gets commands and member lists.
func (p *Process) applying(entries []*raft.Log) {
	term := uint64(math.MaxUint64)
	if p.node != nil {
		term = p.node.term()
	}

	for _, entry := range entries {
		at := positionOf(entry)
		if p.checkCommitted(at) {
			p.history.commit(at, entry.Type == raft.LogCommand, term)
		}
	}
}

// checkCommitted checks an entry that the process applies, or has in its state. It reports whether all is well.
func (p *Process) checkCommitted(at position) bool {
	h := p.history
	c, isKnown := h.committed[at.index]

	switch {
	case isKnown && c.term != at.term:
		p.violate(Committed, "applies %s, and another node that of term %d", at, c.term)
		return false
	case !isKnown && at.index > h.inherited && !h.isOnMajority(at):
		p.violate(Committed, "applies %s, which only %s have stored", at, h.holders[at])
		return false
	}
	return true
}
