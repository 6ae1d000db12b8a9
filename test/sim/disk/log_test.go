package disk

import (
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
)

// What is compacted was committed. What a snapshot of other entries overtakes was
// not, though more of it follows.
func TestOvertakenEntriesAreNotCommitted(t *testing.T) {
	for _, c := range []struct {
		snapshot  string
		committed bool
	}{
		{"00000000000000000003-00000000000000000002-aa.json", true},
		{"00000000000000000003-00000000000000000004-aa.json", false},
		{"00000000000000000009-00000000000000000004-aa.json", true}, // compacted before
		{"00000000000000000003-00000000000000000004-aa.data", true}, // not there yet
	} {
		a := NewArchive()
		d := New(rand.New(rand.NewPCG(1, 1)), a)
		if err := d.files.MkdirAll(SnapshotsDir, 0o755); err != nil {
			t.Fatal(err)
		}
		f, err := d.files.Create(SnapshotsDir+"/"+c.snapshot, vfs.WriteCategoryUnspecified)
		if err != nil {
			t.Fatal(err)
		}
		f.Close()
		log, _ := d.OpenLog(DataDir + "/raft")
		for index := uint64(1); index <= 5; index++ {
			if err := log.StoreLog(&raft.Log{Index: index, Term: 2}); err != nil {
				t.Fatal(err)
			}
		}
		if err := log.DeleteRange(1, 3); err != nil {
			t.Fatal(err)
		}
		if _, committed := a.entries[3]; committed != c.committed {
			t.Errorf("%s: committed %v, want %v", c.snapshot, committed, c.committed)
		}
		if left, _ := log.FirstIndex(); left != 4 {
			t.Errorf("the log begins at %d, want 4", left)
		}
	}
}

func TestAPowerLossKeepsOnlySyncedWrites(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	d := New(random, NewArchive())
	var before, after *Disk
	d.Faults.trap = func(_ WriteKind, f *Fate) bool {
		f.During = func() { before = d.Crash(0, random) }
		f.After = func() { after = d.Crash(0, random) }
		return true
	}
	log, err := d.OpenLog(DataDir)
	if err == nil {
		err = log.StoreLog(&raft.Log{Index: 1, Term: 1})
	}
	if err != nil {
		t.Fatal(err)
	}
	for want, left := range []*Disk{before, after} {
		if _, err := left.OpenLog(DataDir); err != nil || left.Log.last().Index != uint64(want) {
			t.Errorf("the log ends at %d, want %d: %v", left.Log.last().Index, want, err)
		}
	}
}

func TestRaftsRulesForWrites(t *testing.T) {
	for name, c := range map[string]struct {
		entries []*raft.Log // of a second node
		vote    ballot      // after one for a in term 2
		wrong   bool
	}{
		"the same":              {[]*raft.Log{{Index: 2, Term: 1}, {Index: 3, Term: 3}}, ballot{2, 2, "a"}, false},
		"other terms":           {[]*raft.Log{{Index: 2, Term: 2}, {Index: 3, Term: 2}}, ballot{3, 3, "b"}, false},
		"another predecessor":   {[]*raft.Log{{Index: 2, Term: 2}, {Index: 3, Term: 3}}, ballot{2, 2, "a"}, true},
		"other data":            {[]*raft.Log{{Index: 3, Term: 3, Data: []byte("x")}}, ballot{2, 2, "a"}, true},
		"two votes in one term": {[]*raft.Log{{Index: 3, Term: 3}}, ballot{2, 2, "b"}, true},
		"a forgotten vote":      {[]*raft.Log{{Index: 3, Term: 3}}, ballot{2, 1, "a"}, true},
	} {
		a := NewArchive()
		one, other := &Mirror{archive: a}, &Mirror{archive: a}
		one.store([]*raft.Log{{Index: 2, Term: 1}, {Index: 3, Term: 3}})
		other.store(c.entries)
		one.vote(ballot{2, 2, "a"})
		one.vote(c.vote)
		if found := a.Disagreements(); len(found) > 0 != c.wrong {
			t.Errorf("%s: got %q, want disagreements: %t", name, found, c.wrong)
		}
	}
}
