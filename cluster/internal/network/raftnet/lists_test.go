package raftnet

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

func TestTheLatestStoredListIsKnown(t *testing.T) {
	list := func(index uint64) *raft.Log { return &raft.Log{Index: index, Type: raft.LogConfiguration} }
	disk := raft.NewInmemStore()
	check.NoError(t, disk.StoreLogs([]*raft.Log{list(9), {Index: 10}, list(11), list(12)}))

	tr := transportOn(t, memnet.New(), "a")
	log := tr.Watch(disk, func() {})
	tr.Restored(raft.SnapshotMeta{Index: 10, ConfigurationIndex: 3})

	latest := func(committedUpTo uint64) [2]uint64 {
		stored, committed := tr.lists.latest(committedUpTo)
		return [2]uint64{stored, committed}
	}

	// Raft takes no list from before its snapshot, and reads its last entry first.
	check.NoError(t, log.GetLog(9, &raft.Log{}))
	check.Equal(t, latest(10), [2]uint64{3, 3})
	for _, index := range []uint64{12, 11, 12} {
		check.NoError(t, log.GetLog(index, &raft.Log{}))
	}
	check.Equal(t, latest(10), [2]uint64{12, 11})

	// A new leader replaces the last list.
	check.NoError(t, log.StoreLogs([]*raft.Log{{Index: 12}}))
	check.Equal(t, latest(12), [2]uint64{11, 11})

	check.NoError(t, log.StoreLogs([]*raft.Log{{Index: 13}, list(14), {Index: 15}}))
	check.Equal(t, latest(12), [2]uint64{14, 11})
}

func TestEachChangeOfTheListIsReported(t *testing.T) {
	changes := 0
	transport := &Transport{}
	transport.OnListChange(func() { changes++ })
	log := transport.Watch(raft.NewInmemStore(), func() {})

	check.NoError(t, log.StoreLog(&raft.Log{Index: 1, Type: raft.LogConfiguration}))
	check.Equal(t, changes, 1)

	check.NoError(t, log.StoreLog(&raft.Log{Index: 2}))
	check.Equal(t, changes, 1)

	transport.Restored(raft.SnapshotMeta{Index: 9})
	check.Equal(t, changes, 2)
}
