package wal

import (
	"fmt"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/plaintext"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// TestPowerLoss interrupts erasures.
func TestEraseDeletedLeavesOnlyLiveEntries(t *testing.T) {
	text := func(index, term uint64) string { return fmt.Sprintf("<entry %d of term %d>", index, term) }
	store := func(l *Log, from, to, term uint64) {
		var entries []*raft.Log
		for index := from; index <= to; index++ {
			entries = append(entries, &raft.Log{Index: index, Term: term, Data: []byte(text(index, term))})
		}
		check.NoError(t, l.StoreLogs(entries))
	}
	checkEntries := func(l *Log, from, to uint64) {
		check.Equal(t, check.Must(l.FirstIndex()), from)
		for index := from; index <= to; index++ {
			var e raft.Log
			check.NoError(t, l.GetLog(index, &e))
			check.Equal(t, string(e.Data), text(index, 2))
		}
	}

	// The cut falls into each place of a batch and of a segment.
	for _, segmentBytes := range []int64{300, 1 << 20} {
		for last := uint64(3); last <= 12; last++ {
			fs := vfs.NewMem()
			check.NoError(t, fs.MkdirAll("log", 0o700))
			l := check.Must(OpenSized(fs, "log", segmentBytes))
			check.NoError(t, l.Pair(), l.SetUint64([]byte("vote"), 7))
			store(l, 1, 6, 1)
			store(l, 3, 7, 2)
			store(l, 8, 12, 2)

			check.NoError(t, l.DeleteRange(1, last), l.EraseDeleted())

			files := check.Must(plaintext.Read(fs, "log"))
			for index := uint64(1); index <= 12; index++ {
				check.DeepEqual(t, files.Holding(text(index, 1)), nil)
				check.Equal(t, files.Holding(text(index, 2)) != nil, index > last)
			}

			store(l, 13, 13, 2)
			checkEntries(l, last+1, 13)
			check.NoError(t, l.Close())
			l = check.Must(Open(fs, "log"))
			checkEntries(l, last+1, 13)
			check.Equal(t, check.Must(l.GetUint64([]byte("vote"))), 7)
			check.True(t, l.Paired(), "the log is still paired")
		}
	}
}
