package disk

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster"
)

// Mirror is the judges' copy of a node's log: what its files held when they were opened, and the
// writes that have succeeded since. The node never reads it.
type Mirror struct {
	mu      sync.Mutex
	archive *Archive
	entries []raft.Log // consecutive
	ballot  ballot
}

// ballot is raft's term and its last vote.
type ballot struct {
	term, votedIn uint64
	votedFor      string
}

func ballotOf(log cluster.Log) (b ballot) { // an error means that there is no value
	b.term, _ = log.GetUint64([]byte(termKey))
	b.votedIn, _ = log.GetUint64([]byte(VoteTermKey))
	candidate, _ := log.Get([]byte(CandidateKey))
	b.votedFor = string(candidate)
	return b
}

// load replaces the content by that of a log that was just opened.
func (l *Mirror) load(log cluster.Log) error {
	first, err1 := log.FirstIndex()
	last, err2 := log.LastIndex()
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	entries := make([]raft.Log, last+1-max(first, 1))
	for i := range entries {
		if err := log.GetLog(first+uint64(i), &entries[i]); err != nil {
			return err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	kept, _ := l.at(last + 1)
	l.archive.drop(l.entries[kept:])
	l.entries, l.ballot = entries, ballotOf(log)
	return nil
}

// clone is the mirror of the disk that a crash leaves.
func (l *Mirror) clone() *Mirror {
	l.mu.Lock()
	defer l.mu.Unlock()
	return &Mirror{archive: l.archive, entries: slices.Clone(l.entries), ballot: l.ballot}
}

// GiveUp passes all entries to the archive, as ones that may have been committed.
func (l *Mirror) GiveUp() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.archive.drop(l.entries)
}

// KeepIn makes the mirror report to another archive from now on.
func (l *Mirror) KeepIn(a *Archive) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.archive = a
}

// Members returns the newest configuration in the log, and its index: 0 if there is none.
func (l *Mirror) Members() (servers []raft.Server, index uint64) {
	return l.MembersUpTo(math.MaxUint64)
}

// MembersUpTo is Members without the entries after an index.
func (l *Mirror) MembersUpTo(last uint64) (servers []raft.Server, index uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range slices.Backward(l.entries) {
		if e.Type == raft.LogConfiguration && e.Index <= last {
			return raft.DecodeConfiguration(e.Data).Servers, e.Index
		}
	}
	return nil, 0
}

// at is where the entry with the index is, or belongs.
func (l *Mirror) at(index uint64) (at int, found bool) {
	return slices.BinarySearchFunc(l.entries, index, func(e raft.Log, index uint64) int {
		return cmp.Compare(e.Index, index)
	})
}

// last returns the newest entry; its index is 0 if there is none.
func (l *Mirror) last() raft.Log {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.entries) == 0 {
		return raft.Log{}
	}
	return l.entries[len(l.entries)-1]
}

// First returns the index of the oldest entry, or 0.
func (l *Mirror) First() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.entries) == 0 {
		return 0
	}
	return l.entries[0].Index
}

// TermAt returns the term of the entry with the index, or 0 if the log lacks it.
func (l *Mirror) TermAt(index uint64) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	at, found := l.at(index)
	if !found {
		return 0
	}
	return l.entries[at].Term
}

// UpTo returns a copy of the entries up to an index.
func (l *Mirror) UpTo(index uint64) []raft.Log {
	l.mu.Lock()
	defer l.mu.Unlock()
	end, _ := l.at(index + 1)
	return slices.Clone(l.entries[:end])
}

// store adds entries. They replace the whole log unless it has their predecessor.
func (l *Mirror) store(entries []*raft.Log) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var before uint64
	if at, found := l.at(entries[0].Index - 1); found {
		before = l.entries[at].Term
		l.keep(at + 1)
	} else {
		l.keep(0)
	}
	for _, e := range entries {
		stored := *e
		stored.Data = slices.Clone(e.Data)
		l.archive.match(stored, before)
		l.entries, before = append(l.entries, stored), e.Term
	}
}

// truncate removes the end of the log.
func (l *Mirror) truncate(from uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	at, _ := l.at(from)
	l.keep(at)
}

// Clear records that the whole log was wiped.
func (l *Mirror) Clear() { l.truncate(0) }

// keep removes all but the first n entries. The others may have been committed or not.
func (l *Mirror) keep(n int) {
	l.archive.drop(l.entries[n:])
	l.entries = l.entries[:n]
}

// compact removes the start of the log. Those entries are committed, unless the newest snapshot,
// which ends at index and term, is that of a different log.
func (l *Mirror) compact(to, index, term uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	end, _ := l.at(to + 1)
	if at, found := l.at(index); found && l.entries[at].Term != term {
		l.archive.drop(l.entries[:end])
	} else {
		l.archive.Add(l.entries[:end])
	}
	l.entries = l.entries[end:]
}

// vote records a write of the stable store. The node may crash after any write, so each must keep
// raft's rule that a vote is final for its term (Raft, section 5.2).
func (l *Mirror) vote(next ballot) {
	l.mu.Lock()
	defer l.mu.Unlock()
	old := l.ballot
	l.ballot = next
	if next.votedIn < old.votedIn || old.votedFor != "" && old.votedIn == next.term && next.votedFor != old.votedFor {
		l.archive.disagree("a disk held a vote for %s in term %d, and then one for %s in term %d", old.votedFor, old.votedIn, next.votedFor, next.votedIn)
	}
}

// Term returns the node's current term.
func (l *Mirror) Term() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ballot.term
}
