package raftnet

import (
	"hash/crc32"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/pb"
)

// This file watches the member lists (configurations) that raft stores, because raft does not report when it
// adopts a list, or from which log entry. kgs needs to know that for three purposes:
//
//   - A candidate whose list changes must give up its election, or it could win without a majority
//     (forfeit.go).
//   - After a change, the node must recheck that each dialed connection leads to the right member
//     (mux.Mux.Rebind).
//   - The leader compares the lists of all nodes, to detect nodes that disagree
//     (membership.Manager.CompareLists). Comparing hashes of the replicated state would not reveal that.

// storedLists has the indexes of the latest member lists in the snapshot and the log, oldest first.
type storedLists struct {
	mu      sync.Mutex
	indexes []uint64
}

// keptLists is enough, because only the latest list can be uncommitted, and so be replaced.
const keptLists = 2

func (s *storedLists) reset(index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.indexes = []uint64{index}
}

// add records consecutive entries, which replace all from the first one on.
func (s *storedLists) add(entries ...*raft.Log) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.indexes = slices.DeleteFunc(s.indexes, func(index uint64) bool { return index >= entries[0].Index })
	for _, entry := range entries {
		if isMemberList(entry) {
			s.indexes = append(s.indexes, entry.Index)
		}
	}
	s.indexes = s.indexes[max(len(s.indexes)-keptLists, 0):]
}

// latest returns the index of the latest list, and of the latest one that is committed, given that the log
// is committed up to an index. A leader writes a list only once the one before is committed.
func (s *storedLists) latest(committedUpTo uint64) (stored, committed uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, index := range s.indexes {
		committed, stored = stored, index
	}
	if stored <= committedUpTo {
		committed = stored
	}
	return stored, committed
}

// latestLists calls storedLists.latest with all that this node knows to be committed.
func (t *Transport) latestLists() (stored, committed uint64) {
	var upTo uint64
	if known := t.committedUpTo.Load(); known != nil {
		upTo = (*known)()
	}
	return t.lists.latest(upTo)
}

// OnListChange sets a function that is called before raft uses another member list. It must not block.
// Call OnListChange before raft starts.
func (t *Transport) OnListChange(f func()) { t.onListChange = f }

// listChanged must be called before raft uses another member list.
func (t *Transport) listChanged() {
	t.forfeitIfCandidate()
	if t.onListChange != nil {
		t.onListChange()
	}
}

// noteListsIn records the member lists among entries that raft has tried to store. It must be called before raft
// adopts them.
func (t *Transport) noteListsIn(entries []*raft.Log, isStored bool) {
	if len(entries) == 0 {
		return
	}

	// If the entries replace the latest list, raft has gone back to the one before, even if the write has failed.
	latest, _ := t.lists.latest(0)
	if entries[0].Index <= latest || slices.ContainsFunc(entries, isMemberList) {
		t.listChanged()
	}

	if isStored {
		t.lists.add(entries...)
	}
}

// noteRead records the lists that raft reads at its start. It reads those after its snapshot last, in order.
func (t *Transport) noteRead(entry *raft.Log) {
	isStarting := t.raft.Load() == nil
	if isStarting && isMemberList(entry) && !t.InSnapshot(entry.Index) {
		t.lists.add(entry)
	}
}

func isMemberList(entry *raft.Log) bool { return entry.Type == raft.LogConfiguration }

// MemberList describes the member list that raft uses, or returns nil while a snapshot may be replacing
// it. Call it after Attach.
func (t *Transport) MemberList() *pb.MemberList {
	if t.offered.Load() != nil {
		return nil
	}

	// Raft adopts a list before it moves the end of its log. So in this order, no list up to that end
	// is missed.
	end := (*t.logEnd.Load())()
	index, committed := t.latestLists()
	list := t.raft.Load().GetConfiguration().Configuration()

	return &pb.MemberList{
		Index:     index,
		Committed: committed,
		Hash:      crc32.ChecksumIEEE(raft.EncodeConfiguration(list)),
		LastIndex: end.Index,
		LastTerm:  end.Term,
	}
}
