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
