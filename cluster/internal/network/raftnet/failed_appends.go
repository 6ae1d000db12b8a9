package raftnet

import (
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/pace"
)

// failedAppends counts the failed AppendEntries calls to each peer, so that the logger warns only about
// failures that persist. A peer's restart causes only a few failures, because the transport holds back
// further appends until the peer answers a heartbeat.
type failedAppends struct {
	mu      sync.Mutex
	streaks map[raft.ServerID]streak
}

// streak is a series of failures without a streakPause.
type streak struct {
	first, last time.Time
	count       int
}

const (
	streakPause  = 30 * time.Second // more than raft's longest backoff plus the timeout of a call
	streakLength = 10               // raft's backoff allows so many failures within 3 s
)

// add records a failure, and reports whether appends to the peer have kept failing for longer than
// a restart takes.
func (f *failedAppends) add(peer raft.ServerID) (persists bool) {
	f.mu.Lock()
	defer f.mu.Unlock()

	now := time.Now()
	maps.DeleteFunc(f.streaks, func(_ raft.ServerID, s streak) bool { return now.Sub(s.last) > streakPause })
	if f.streaks == nil {
		f.streaks = map[raft.ServerID]streak{}
	}

	s, continues := f.streaks[peer]
	if !continues {
		s.first = now
	}
	s.last = now
	s.count++
	f.streaks[peer] = s

	return s.count >= streakLength && now.Sub(s.first) >= pace.RestartTime
}
