package raftlog

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog/logtest"
)

func TestTruncate(t *testing.T) {
	for name, c := range map[string]struct {
		before     []*raft.Log
		want, next string // immediately, and after another entry was stored behind the snapshot
	}{
		"empty log":                            {nil, "", "10@3 "},
		"all before the snapshot":              {logtest.Batch(1, 5, 1), "", "10@3 "},
		"all after the snapshot":               {logtest.Batch(10, 12, 3), "10@3 11@3 12@3 ", "10@3 "},
		"up to the snapshot, which agrees":     {logtest.Batch(7, 9, 3), "7@3 8@3 9@3 ", "7@3 8@3 9@3 10@3 "},
		"beyond the snapshot, which agrees":    {logtest.Batch(8, 11, 3), "8@3 9@3 10@3 11@3 ", "8@3 9@3 10@3 "},
		"up to the snapshot, which conflicts":  {logtest.Batch(7, 9, 1), "", "10@3 "},
		"beyond the snapshot, which conflicts": {logtest.Batch(7, 11, 1), "", "10@3 "},
		"after the snapshot, of an older term": {logtest.Batch(10, 11, 1), "", "10@3 "},
		"a conflict, and then later entries":   {append(logtest.Batch(7, 9, 1), logtest.Batch(10, 11, 3)...), "10@3 11@3 ", "10@3 "},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGuardUnderTest()
			log, err := raft.NewLogCache(16, g)
			if err != nil {
				t.Fatal(err)
			}
			if err := log.StoreLogs(c.before); err != nil {
				t.Fatal(err)
			}
			for range 2 { // the second time simulates a restart after a crash
				if err := Truncate(log, Position{9, 3}); err != nil {
					t.Fatal(err)
				}
				if got := logtest.Contents(t, log); got != c.want {
					t.Fatalf("%q, want %q", got, c.want)
				}
			}
			if err := log.StoreLogs(logtest.Batch(10, 10, 3)); err != nil {
				t.Fatal(err)
			}
			if got := logtest.Contents(t, log); got != c.next || logtest.Contents(t, g.inner) != got {
				t.Errorf("%q, in the store %q, want %q", got, logtest.Contents(t, g.inner), c.next)
			}
		})
	}
}

func TestRemainsLoseWhatASnapshotHasReplaced(t *testing.T) {
	snapshot := Position{Index: 2, Term: 3}
	for name, c := range map[string]struct {
		terms []uint64 // from index 1
		left  int
	}{
		"the log has the entry":              {[]uint64{1, 3, 3}, 3},
		"a deposed leader's log":             {[]uint64{1, 2, 2}, 0},
		"a conflict, and then later entries": {[]uint64{1, 2, 3}, 1},
	} {
		var remains Remains
		for i, term := range c.terms {
			remains.Entries = append(remains.Entries, raft.Log{Index: uint64(i + 1), Term: term})
		}

		remains.DropReplaced(snapshot)
		if len(remains.Entries) != c.left {
			t.Errorf("%s: %d entries are left, want %d", name, len(remains.Entries), c.left)
		}
	}
}
