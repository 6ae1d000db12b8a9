package raftnet

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// followed tracks until when each peer is known to have followed this node. It records when an
// answered append was sent, because the answer may take any time.
type followed struct {
	mu     sync.Mutex
	newest map[raft.ServerID]answeredAppend
}

type answeredAppend struct {
	term uint64
	sent time.Time
}

func (f *followed) add(peer raft.ServerID, term uint64, sent time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.newest == nil {
		f.newest = map[raft.ServerID]answeredAppend{}
	}
	if last := f.newest[peer]; term > last.term || term == last.term && sent.After(last.sent) {
		f.newest[peer] = answeredAppend{term, sent}
	}
}

// until returns the latest time at which a majority of the voters is known to have been in the
// term. The present nodes count as being in it now.
func (f *followed) until(servers []raft.Server, term uint64, present ...raft.ServerID) (_ time.Time, known bool) {
	f.mu.Lock()
	defer f.mu.Unlock()

	times := make([]time.Time, 0, 8) // on the stack
	voters := 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if slices.Contains(present, s.ID) {
			times = append(times, time.Now())
		} else if last := f.newest[s.ID]; last.term == term {
			times = append(times, last.sent)
		}
	}

	majority := voters/2 + 1
	if len(times) < majority {
		return time.Time{}, false
	}

	slices.SortFunc(times, time.Time.Compare)
	return times[len(times)-majority], true
}
