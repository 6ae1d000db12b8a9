package identity

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// These tests cover what the world of TestRuleAgainstModel does not have.

func member(id string) Card {
	return Card{
		ClusterID:  "c",
		NodeID:     id,
		DiskID:     "disk of " + id,
		Process:    1,
		MemberAt:   10,
		MemberTerm: 2,
		Stored:     10,
		Address:    "at " + id,
	}
}

func TestJudge(t *testing.T) {
	newcomer := Card{NodeID: "b", DiskID: "new", Process: 2}
	type (
		K = Knowledge
		M = Meeting
	)
	for _, c := range []struct {
		name   string
		change func(k *K, m *M) // of a call by the sound member b
		want   Reason
		sure   bool
		says   string
	}{
		{"sound", func(k *K, m *M) {}, "", false, ""},
		{"another cluster", func(k *K, m *M) { m.Peer.ClusterID = "d" }, OtherCluster, true, "cluster d"},
		{"itself", func(k *K, m *M) { m.Peer = member("a") }, Itself, false, ""},
		{"a call for another node", func(k *K, m *M) { m.Wanted = "c" }, WrongNode, false, "a answers"},
		{"a call for any node", func(k *K, m *M) { m.Wanted = "" }, "", false, ""},
		{"replaced", func(k *K, m *M) { k.Row.Disk = "new" }, Removed, true, "replace b"},
		{"an unlisted id", func(k *K, m *M) { k.Row, m.Peer = Row{}, newcomer }, "", false, ""},
		{"removed", func(k *K, m *M) { k.Row.Removed = true }, Removed, true, rejoin},
		{"removed, uncommitted", func(k *K, m *M) { k.Row.Removed, k.Row.Applied = true, false }, Removed, false, ""},
		{"removed and barred", func(k *K, m *M) {
			k.Row.Removed, k.Row.Barred = true, true
		}, Removed, true, "replace b"},
		{"a new disk", func(k *K, m *M) { m.Peer = newcomer }, Occupied, false, "replace b"},
		{"a new disk, for sure", func(k *K, m *M) { m.Peer, k.Current = newcomer, true }, Occupied, true, ""},
		{"a new disk asks to join", func(k *K, m *M) { m.Peer, k.Row.Removed = newcomer, true }, "", false, ""},
		{"a new disk speaks raft", func(k *K, m *M) {
			m.Peer = newcomer
			k.Row.Removed = true
			m.Raft = true
		}, NotJoined, false, ""},
		{"a barred id", func(k *K, m *M) {
			m.Peer = newcomer
			k.Row.Removed = true
			k.Row.Barred = true
		}, Barred, false, "replace b"},
		{"a barred id may be readmitted by now", func(k *K, m *M) {
			k.Row.Disk = "old"
			k.Row.Barred = true
			m.Peer.MemberAt = 11
		}, "", false, ""},
		{"the leader would know that", func(k *K, m *M) {
			k.Row.Disk = "old"
			k.Row.Barred = true
			m.Peer.MemberAt = 11
			k.Leads = true
		}, Barred, false, ""},
		{"a later term replaces uncommitted entries", func(k *K, m *M) {
			k.Row.Disk = "old"
			k.Row.Applied = false
			m.Peer.MemberAt = 9
			m.Peer.MemberTerm = 3
		}, "", false, ""},
		{"a later term at an earlier index is a fork", func(k *K, m *M) {
			k.Row.Disk = "new"
			m.Peer.MemberAt = 9
			m.Peer.MemberTerm = 3
		}, Removed, true, ""},
		{"a current node waits for the leader's word", func(k *K, m *M) {
			k.Row.Disk = "old"
			m.Peer.MemberAt = 11
			k.Current = true
		}, Occupied, false, ""},
		{"an old copy", func(k *K, m *M) { k.Mark.Index = 11 }, OldCopy, true, rejoin},
		{"a damaged node asks to be replaced", func(k *K, m *M) {
			k.Mark.Index, m.Peer.Damaged = 11, true
		}, "", false, ""},
		{"an older build", func(k *K, m *M) {
			k.Mark.Index = 5
			m.Peer.Process = 0
			m.Peer.Stored = 0
		}, "", false, ""},
		{"an older build after the upgrade", func(k *K, m *M) {
			k.Mark.Index = 5
			m.Peer.Process = 0
			m.Peer.Stored = 0
			k.Upgraded = true
		}, OldCopy, true, ""},
		{"an older build of another lineage", func(k *K, m *M) {
			m.Peer.Process = 0
			m.Peer.Stored = 0
			m.Peer.Lineage = Lineage{}
		}, OtherLineage, true, "by a recovery"},
		{"a later lineage, whose state lags", func(k *K, m *M) {
			m.Peer.Lineage.Count, m.Peer.MemberAt = 2, 0
		}, OtherLineage, false, ""},
		{"a later lineage", func(k *K, m *M) { m.Peer.Lineage.Count++ }, OtherLineage, false, "parted"},
	} {
		self, m := member("a"), M{Peer: member("b"), Wanted: "a"}
		self.Lineage = Lineage{Count: 1, ID: 7}
		m.Peer.Lineage = self.Lineage
		k := K{Row: Row{Listed: true, Disk: m.Peer.DiskID, At: raftlog.Position{Index: 10, Term: 2}, Applied: true}}
		c.change(&k, &m)
		got := Judge(self, k, m)
		if (M{Ours: got}).Agreed() != (got == nil) || (M{Theirs: got}).Agreed() != (got == nil) {
			t.Errorf("%s: Agreed contradicts %v", c.name, got)
		}
		if got == nil {
			got = &Refusal{}
		}
		if got.Reason != c.want || got.Sure != c.sure || !strings.Contains(got.Text, c.says) {
			t.Errorf("%s: got %#v; want Reason = %q, Sure = %v and %q in Text",
				c.name, got, c.want, c.sure, c.says)
		}
	}
}

func TestConcede(t *testing.T) {
	self, removed := member("a"), &Refusal{Reason: Removed, Sure: true}
	later := member("b")
	later.Lineage.Count, later.Serves = 1, true
	for _, c := range []struct {
		name string
		m    Meeting
		ends bool
	}{
		{"removed", Meeting{Peer: member("b"), Theirs: removed}, true},
		{"removed, says a member that it does not know", Meeting{Peer: member("c"), Theirs: removed}, true},
		{"removed, uncommitted", Meeting{Peer: member("b"), Theirs: &Refusal{Reason: Removed}}, false},
		{"removed, says a removed node", Meeting{Peer: member("b"), Ours: removed, Theirs: removed}, false},
		{"removed, says a barred node", Meeting{Peer: member("b"), Ours: Bar("b"), Theirs: removed}, false},
		{"removed, says a node that has ended", Meeting{
			Peer:   Card{NodeID: "b", Damaged: true},
			Dialed: "at b",
			Theirs: removed,
		}, false},
		{"an old copy", Meeting{Peer: member("b"), Theirs: &Refusal{Reason: OldCopy, Mark: Mark{Index: 11}}}, true},
		{"its card was out of date", Meeting{Peer: member("b"), Theirs: &Refusal{Reason: OldCopy, Mark: Mark{Index: 10}}}, false},
		{"a twin where any node may answer", Meeting{Peer: self, Dialed: "seed", Ours: &Refusal{Reason: Twin}}, false},
		{"a twin that is ending", Meeting{
			Peer:   Card{NodeID: "a", Damaged: true},
			Dialed: "at a",
			Wanted: "a",
			Ours:   &Refusal{Reason: Twin},
		}, false},
		{"a lineage where any node may answer", Meeting{
			Peer:   later,
			Dialed: "seed",
			Ours:   Judge(self, Knowledge{Address: "seed"}, Meeting{Peer: later, Dialed: "seed"}),
		}, false},
	} {
		if got := Concede(self, map[string]string{"a": "at a", "b": "at b"}, c.m); (got != nil) != c.ends {
			t.Errorf("%s: got %v, want a verdict: %t", c.name, got, c.ends)
		}
	}
}

// A replaced disk from the time when its node was alone can lead by itself, and then seems to know more.
func TestAnOnlyMemberLearnsThatItWasReplaced(t *testing.T) {
	m := Meeting{Peer: member("b"), Wanted: "a", Theirs: &Refusal{Reason: Occupied}}
	if got := Concede(member("a"), map[string]string{"a": "at a"}, m); got == nil || got.Reason != Removed {
		t.Errorf("alone: got %v, want Reason = %q", got, Removed)
	}
	if got := Concede(member("a"), map[string]string{"a": "at a", "b": "at b"}, m); got != nil {
		t.Errorf("the caller is a member that may lag: got %v, want nil", got)
	}
}

func TestOlderBuildsGiveNoVerdict(t *testing.T) {
	for text, want := range map[string]Reason{
		ErrOtherCluster.Error() + ": b belongs to d":    OtherCluster,
		fsm.ErrNodeBarred.Error() + ": readmit a":       Barred,
		fsm.ErrNodeConflict.Error() + ": a was removed": Occupied,
		"the disk is full":                              Unjudged,
	} {
		got := Parse(text, true)
		if got.Reason != want || !got.Sure || got.Error() != text || Parse(text, false).Sure {
			t.Errorf("%q: got %#v; want Reason = %q, Sure = true, the result = %q and Parse(text, false).Sure = false",
				text, got, want, text)
		}
		if verdict := Concede(member("a"), nil, Meeting{
			Peer:   member("b"),
			Dialed: "at b",
			Wanted: "b",
			Theirs: got,
		}); verdict != nil {
			t.Errorf("%q ends the node", text)
		}
	}
	if r := refuse(OldCopy, true, "old"); !errors.Is(r, fsm.ErrNodeConflict) || Parse(r.Text, true).Reason != Occupied {
		t.Errorf("an older build would not understand %q", r.Text)
	}
}

func TestIncarnationsBeyondTheCard(t *testing.T) {
	var c Card
	var all []uint64
	for i := range 2 * maxIncarnations {
		c.Incarnations = nextIncarnations(c.Incarnations, uint32(1000-i))
		all = append(all, c.Incarnation())
		forgotten := max(len(all)-maxIncarnations, 0)
		if !slices.IsSorted(all) || !slices.Equal(c.Incarnations, all[forgotten:]) {
			t.Fatalf("%x of %x", c.Incarnations, all)
		}
		for j, own := range all {
			if c.lacks(Mark{Incarnation: own}) {
				t.Fatalf("after %d incarnations, it lacks its own number %d", len(all), j)
			}
			for _, copys := range []uint64{own - 1, own + 1} {
				if c.lacks(Mark{Incarnation: copys}) != (j >= forgotten) {
					t.Fatalf("after %d incarnations, a copy's number %d is misjudged", len(all), j)
				}
			}
		}
	}
}

// A card may be older than the mark that its process has raised since. But a virtual machine that is set back
// also has the same process.
func TestAMarkSparesOnlyARecentCard(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		f, b := new(File), member("b")
		b.Committed, b.Incarnations = 8, []uint64{3}
		f.Witness(b, "at b")
		f.Holds(&b, 12)
		f.Holds(&b, 11)
		restarted, replaced := b, b
		restarted.Process, replaced.DiskID = 2, "new"
		f.Holds(&replaced, 13)
		if f.Mark(b).Index != 0 || f.Mark(restarted).Index != 12 {
			t.Errorf("at once: %v for the process, %v for another one; want f.Mark(b).Index = 0 and f.Mark(restarted).Index = 12",
				f.Mark(b), f.Mark(restarted))
		}
		time.Sleep(cardAge)
		if f.Mark(b) != (Mark{3, 12}) || f.Mark(replaced).Index != 0 {
			t.Errorf("later: %v for the process, %v for another disk; want f.Mark(b) = %v and f.Mark(replaced).Index = 0",
				f.Mark(b), f.Mark(replaced), Mark{3, 12})
		}
	})
}
