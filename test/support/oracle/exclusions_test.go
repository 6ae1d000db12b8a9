package oracle

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// newUpgradedLog is newLog with a fourth entry, from which on the cluster uses the newest commands.
func newUpgradedLog() *raftLog {
	l := newLog()
	l.add(&pb.Command{Op: &pb.Command_RaiseVersion{RaiseVersion: &pb.RaiseVersion{Version: fsm.Version}}})
	return l
}

func (l *raftLog) excludeOf(keys ...string) *pb.Command {
	op := &pb.ExcludeKeys{Keyspace: fsm.DefaultKeyspace, Keys: keys, Term: l.term}
	return &pb.Command{Op: &pb.Command_ExcludeKeys{ExcludeKeys: op}}
}

func exclude(from, to int, key string, maybeIssued ...string) Op {
	return req(from, to, Op{Kind: Exclude, Keys: []string{key}, GotKeys: maybeIssued})
}

// judgeExclusions is Check without the other judges, which would want a log that explains each request.
func judgeExclusions(r *Replayed, h *History, rules Rules) []Violation {
	m := &matching{Replayed: r}
	m.exclusions(h, rules)
	return m.found
}

const (
	tooLate  = "was issued after its exclusion"
	unlisted = "is not in maybe_issued"
)

func TestExclusions(t *testing.T) {
	l := newUpgradedLog() // n1 has the first 1,000 keys in its buffer
	key := l.key(5)
	l.term, l.leader = 3, "n2"
	at := l.add(l.excludeOf(key))
	state := mustReplay(t, l)

	silent, listed := index(at, exclude(10, 11, key)), index(at, exclude(10, 11, key, key))
	early, late := take(0, 1, "r", key), take(12, 13, "r", key)
	afterRest := silent
	afterRest.Call, afterRest.Return = 26*time.Hour, 26*time.Hour
	by := func(node string, term, from uint64) []Handout {
		return []Handout{{Keyspace: fsm.DefaultKeyspace, Node: node, Term: term, Keys: &pb.Grant{From: from, Count: 1}}}
	}

	for name, c := range map[string]struct {
		want   string
		ops    []Op
		issued []Handout
	}{
		"never issued":                   {"", []Op{silent, take(12, 13, "r", l.key(6))}, nil},
		"taken afterwards":               {tooLate, []Op{listed, late}, nil},
		"generated afterwards":           {tooLate, []Op{listed, generated(12, 13, key, "u")}, by("n1", 2, 5)},
		"an alias afterwards":            {"", []Op{silent, alias(12, 13, key, "u")}, nil},
		"taken from another key space":   {"", []Op{silent, standalone("twin", late)}, nil},
		"taken before":                   {"", []Op{early, listed}, nil},
		"taken before, and not listed":   {unlisted, []Op{early, silent}, nil},
		"taken meanwhile":                {"", []Op{listed, take(11, 20, "r", key)}, nil},
		"taken meanwhile, not listed":    {unlisted, []Op{silent, take(11, 20, "r", key)}, nil},
		"of unknown outcome":             {"", []Op{unknown(silent), late}, nil},
		"an older answer is replayed":    {"", []Op{listed, replayed(under("k", index(at-1, late)))}, nil},
		"a later answer is replayed":     {tooLate, []Op{listed, replayed(under("k", index(at+1, late)))}, nil},
		"returned, and resting":          {unlisted, []Op{early, giveBack(2, 3, "r", key), silent}, nil},
		"returned, and rested":           {"", []Op{early, giveBack(2, 3, "r", key), afterRest}, nil},
		"from a deposed leader":          {"", []Op{listed, late}, by("n1", 2, 5)},
		"who has just learned of it":     {"", []Op{listed, late}, by("n1", 3, 5)},
		"deposed, and not listed":        {unlisted, []Op{silent, late}, by("n1", 2, 5)},
		"deposed, but through the log":   {tooLate, []Op{listed, under("k", late)}, by("n1", 2, 5)},
		"the deposed one had other keys": {tooLate, []Op{listed, late}, by("n1", 2, 4)},
		"from the leader itself":         {tooLate, []Op{listed, late}, by("n2", 3, 5)},
	} {
		t.Run(name, func(t *testing.T) {
			rules := rules
			rules.Issued = c.issued
			expect(t, judgeExclusions(state, history(c.ops...), rules), c.want)
		})
	}
}

// Check must call the judge, and find exclusions in the log like other changes.
func TestCheckExclusions(t *testing.T) {
	l := newUpgradedLog()
	key := l.key(5)
	at := l.add(l.excludeOf(key))
	state := mustReplay(t, l)
	listed := index(at, exclude(10, 11, key, key))

	expect(t, state.Check(history(listed), rules), "")
	expect(t, state.Check(history(listed, take(12, 13, "r", key)), rules), tooLate)
	expect(t, state.Check(history(refused("busy", listed)), rules), "the client was told otherwise")
	expect(t, state.Check(history(listed, index(at, exclude(10, 11, l.key(6)))), rules), "not in the log")
}

// A recovery excuses only the exclusions that it has lost.
func TestExclusionsAcrossARecovery(t *testing.T) {
	l := newUpgradedLog()
	kept, lost, other := l.key(30_000_000), l.key(30_000_001), l.key(2000)
	l.add(l.excludeOf(kept)) // 5
	recovery := &pb.RecoverCluster{Node: &pb.Node{Id: "n1"}, Grow: true, Version: fsm.Version}
	l.add(&pb.Command{Op: &pb.Command_RecoverCluster{RecoverCluster: recovery}})
	state := mustReplay(t, l)
	at := Recovery{At: 50 * ms, Began: 50, Ended: 51, Shared: 5, Last: 5, Index: 6}

	for name, c := range map[string]struct {
		want string
		ops  []Op
	}{
		"the survivor has it":         {tooLate, []Op{index(5, exclude(0, 1, kept)), take(60, 61, "r", kept)}},
		"the survivor lacks it":       {"", []Op{index(6, exclude(0, 1, lost)), take(60, 61, "r", lost)}},
		"a lost key is not listed":    {unlisted, []Op{take(0, 1, "r", other), index(7, exclude(60, 61, other))}},
		"a lost key is listed":        {"", []Op{take(0, 1, "r", other), index(7, exclude(60, 61, other, other))}},
		"only the survivor had it":    {"", []Op{take(0, 1, "r", kept), index(7, exclude(60, 61, kept))}},
		"a lost key, excluded before": {"", []Op{take(0, 1, "r", kept), index(5, exclude(2, 3, kept, kept))}},
	} {
		t.Run(name, func(t *testing.T) {
			h := &History{}
			for _, op := range c.ops {
				op.Began, op.Ended = uint64(op.Call/ms)+1, uint64(op.Return/ms)+1
				h.Record(op)
			}
			expect(t, judgeExclusions(state, state.Survived(h, at), rules), c.want)
		})
	}
}
