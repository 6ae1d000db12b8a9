package raftnet

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog/logtest"
	"github.com/kgs-cluster/kgs/test/support/check"
)

type countedLog struct {
	raft.LogStore
	syncs atomic.Int32
}

func (l *countedLog) StoreLogs(entries []*raft.Log) error {
	l.syncs.Add(1)
	return l.LogStore.StoreLogs(entries)
}

// Entries that are created while a distant follower's sync is overdue share the next one.
func TestPipelineCombinesEntriesWhenADiskTurnsSlow(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var logs []*countedLog
		r := newRig(t, rigConfig{
			nodes:   "ab",
			timeout: Timeout,
			tune:    rarely,
			log: func(l raft.LogStore) raft.LogStore {
				logs = append(logs, &countedLog{LogStore: l})
				return logs[len(logs)-1]
			},
		})
		defer r.stop()
		r.net.Delay("a", "b", 20*time.Millisecond)
		r.net.Delay("b", "a", 20*time.Millisecond)
		leader := r.leader(time.Minute)
		for range 50 {
			leader.raft.Apply(nil, 0).Error()
		}
		r.follower().disk.Always(&logtest.Fault{Before: 500 * time.Millisecond})
		logs[0].syncs.Store(0)
		logs[1].syncs.Store(0)
		var last raft.Future
		for range 30 {
			time.Sleep(2 * time.Millisecond)
			last = leader.raft.Apply(nil, 0)
		}
		start := time.Now()
		err := last.Error()
		syncs := min(logs[0].syncs.Load(), logs[1].syncs.Load())
		t.Logf("%d syncs for 30 entries; the last took %s: %v", syncs, time.Since(start), err)
		if err != nil || syncs > 8 {
			t.Fail()
		}
	})
}
