package raftnet

import (
	"hash/crc32"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/pb"
)

// The hash of the state does not cover raft's member list, so nodes compare that separately; see
// membership.Manager.CompareLists. Raft does not tell where its list is from, so the transport follows
// the entries that raft applies.

// appliedList says which entry has the latest member list among the applied ones.
type appliedList struct {
	mu    sync.Mutex
	index uint64 // of that entry
	upTo  uint64 // the last applied entry
}

func (a *appliedList) reset(snapshot raft.SnapshotMeta) {
	a.mu.Lock()
	defer a.mu.Unlock()

	a.index = snapshot.ConfigurationIndex
	a.upTo = snapshot.Index
}

func (a *appliedList) add(entries []*raft.Log) {
	a.mu.Lock()
	defer a.mu.Unlock()

	for _, entry := range entries {
		if isMemberList(entry) {
			a.index = entry.Index
		}
		a.upTo = entry.Index
	}
}

func (a *appliedList) get() (index, upTo uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.index, a.upTo
}

// MemberList describes the member list that raft uses. Call it after Attach.
func (t *Transport) MemberList() *pb.MemberList {
	// Raft adopts a list before it applies it. So in this order, the list is not older than the indexes.
	index, upTo := t.applied.get()
	list := t.raft.Load().GetConfiguration().Configuration()

	return &pb.MemberList{
		Index: index,
		UpTo:  upTo,
		Hash:  crc32.ChecksumIEEE(raft.EncodeConfiguration(list)),
	}
}
