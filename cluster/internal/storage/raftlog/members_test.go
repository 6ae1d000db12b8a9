package raftlog

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog/logtest"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// If raft's configuration differs from its log, the node accepts no more entries and reports
// it.
func TestGuardEndsWithOtherMembersThanInTheLog(t *testing.T) {
	change := func(index, term uint64) *raft.Log {
		return &raft.Log{Index: index, Term: term, Type: raft.LogConfiguration}
	}
	old := append(logtest.Batch(1, 3, 1), change(4, 1), logtest.Entry(5, 1, ""))
	for name, c := range map[string]struct {
		leads bool
		from  uint64 // truncate from this index on
		store *raft.Log
		ends  bool
	}{
		"a leader's change":         {true, 0, change(6, 1), true},
		"a leader's command":        {true, 0, logtest.Entry(6, 1, ""), false},
		"a follower's change":       {false, 0, change(6, 1), false},
		"in place of a change":      {false, 4, logtest.Entry(4, 2, ""), true},
		"in place of what follows":  {false, 5, logtest.Entry(5, 2, ""), false},
		"after a received snapshot": {false, 1, logtest.Entry(6, 2, ""), false},
	} {
		for _, f := range []logtest.Fault{{Lost: true}, {Fails: true}, {Before: 20 * time.Second}} {
			check.Bubble(t, func(t *testing.T) {
				g := newGuardUnderTest()
				if err := g.StoreLogs(old); err != nil {
					t.Fatal(err)
				}
				g.cfg.Leads = func() bool { return c.leads }
				if c.from > 0 {
					if err := g.DeleteRange(c.from, 5); err != nil {
						t.Fatal(err)
					}
				}
				g.inner.Plan(f)
				if err := g.StoreLog(c.store); err == nil {
					t.Fatal("stored")
				}
				<-time.After(30 * time.Second)
				again := g.StoreLog(logtest.Entry(6, 3, ""))
				if ended := strings.Contains(g.heard(), "dead"); ended != c.ends || (again != nil) != c.ends {
					t.Errorf("%s, %+v: heard %s, then %v", name, f, g.heard(), again)
				}
				if err := g.close(func() error { return nil }); err != nil {
					t.Error(err)
				}
			})
		}
	}
}

// On a full disk, a membership change is retried after the ballast was released. Entries that
// replace such a change are written even if the disk guard rejects commands.
func TestGuardFindsRoomForMembers(t *testing.T) {
	g := newGuardUnderTest()
	disk := g.onDisk(t)
	g.cfg.Leads = func() bool { return true }
	g.inner.Plan(logtest.Fault{Full: true})
	if err := g.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration}); err != nil {
		t.Error(err)
	}
	disk.full.Store(true)
	g.cfg.Leads = func() bool { return false }
	if err := errors.Join(g.DeleteRange(1, 1), g.StoreLog(logtest.Entry(1, 2, ""))); err != nil {
		t.Error(err)
	}
	if got := logtest.Contents(t, g); got != "1@2 " || g.heard() != "[]" {
		t.Errorf(`%s, heard %s; want "1@2 " and "[]"`, got, g.heard())
	}
}
