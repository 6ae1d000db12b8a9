package recovery

import (
	"iter"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// latestSpaces returns the key spaces as they will be once a recovery has applied the whole log. The state on disk
// is not enough, because after a crash it may lack the effects of many log entries. If the log is damaged and
// cannot be applied, latestSpaces falls back to the key spaces in that state.
func (s *Stopped) latestSpaces() []*pb.Keyspace {
	rows, err := s.dir.Machine.KeyspacesAfter(s.unapplied())
	if err != nil || len(rows) == 0 {
		return s.spaces
	}
	return rows
}

// unapplied returns the commands that the state lacks, up to the first unreadable entry.
func (s *Stopped) unapplied() iter.Seq[fsm.LogEntry] {
	d := s.dir
	return func(yield func(fsm.LogEntry) bool) {
		for index := d.DB.Applied().Index + 1; index <= s.logEnd; index++ {
			var entry raft.Log
			if err := d.Logs.GetLog(index, &entry); err != nil {
				return
			}
			if entry.Type == raft.LogCommand && !yield(fsm.LogEntry{Index: index, Term: entry.Term, Data: entry.Data}) {
				return
			}
		}
	}
}

// KeyCounts returns the counters that each key space will have once the node has applied its log.
// After Recover, they include what that has burned.
func (s *Stopped) KeyCounts() map[string]fsm.KeyCounts {
	tiers := map[string][]*pb.Keyspace{}
	for _, row := range s.latestSpaces() {
		tiers[row.Name] = append(tiers[row.Name], row)
	}

	counts := map[string]fsm.KeyCounts{}
	for name, rows := range tiers {
		counts[name] = fsm.CountKeys(rows, 0, 0)
	}
	return counts
}
