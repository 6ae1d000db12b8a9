package health

import (
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// stallAfter is how long a healthy state machine may take for one batch of entries.
const stallAfter = 3 * time.Second

// TimedFSM notices when a state machine hangs. Raft does not: it keeps storing and
// acknowledging entries, and counts them as applied once it has queued them.
type TimedFSM struct {
	raft.BatchingFSM
	began atomic.Pointer[time.Time] // nil between batches
}

// ApplyBatch implements raft.BatchingFSM.
func (f *TimedFSM) ApplyBatch(logs []*raft.Log) []any {
	f.began.Store(new(time.Now()))
	defer f.began.Store(nil)
	return f.BatchingFSM.ApplyBatch(logs)
}

// Stall returns an error while a batch is overdue.
func (f *TimedFSM) Stall() error {
	began := f.began.Load()
	if began == nil || time.Since(*began) < stallAfter {
		return nil
	}
	return fmt.Errorf("it has not applied committed log entries for %s; check its disk", time.Since(*began).Round(time.Second))
}
