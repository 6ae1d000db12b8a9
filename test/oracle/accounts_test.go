package oracle

import (
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Each key that was leased is with a caller, in the buffer, lost, or back.
func TestCheckAccounts(t *testing.T) {
	handedOut := func(n uint64) *pb.Command {
		return &pb.Command{Op: &pb.Command_Release{Release: &pb.Release{HandedOut: n}}}
	}
	keys := func(l *raftLog, from, to uint64) (keys []string) {
		for pos := from; pos < to; pos++ {
			keys = append(keys, l.key(pos))
		}
		return keys
	}
	for name, c := range map[string]struct {
		want string
		run  func(l *raftLog) []Op
	}{
		"in the buffer": {"", func(*raftLog) []Op { return nil }},
		"given": {"", func(l *raftLog) []Op {
			l.add(handedOut(10))
			return []Op{take(0, 1, "r", keys(l, 0, 10)...)}
		}},
		"given as links": {"", func(l *raftLog) []Op {
			l.add(l.generatedOf(0, "u"), l.generatedOf(1, "v"))
			l.add(handedOut(2))
			return []Op{generated(0, 1, l.key(0), "u"), unknown(generated(0, 1, "", "v"))}
		}},
		"given, and then a link's": {"went to nobody", func(l *raftLog) []Op { // a key counts once
			l.add(takenOf(l.key(0), "u"))
			l.add(handedOut(2))
			return []Op{take(0, 1, "r", l.key(0)), taken(2, 3, l.key(0), "u")}
		}},
		"given back by the leader": {"", func(l *raftLog) []Op {
			l.add(releaseOf(10, 990))
			l.add(handedOut(10))
			return []Op{take(0, 1, "r", keys(l, 0, 10)...)}
		}},
		"given back and leased anew": {"went to nobody", func(l *raftLog) []Op {
			l.add(releaseOf(10, 990))
			l.add(leaseOf(990))
			l.add(handedOut(11))
			return []Op{take(0, 1, "r", keys(l, 0, 10)...)}
		}},
		"nobody has them":       {"went to nobody", func(l *raftLog) []Op { l.add(handedOut(1000)); return nil }},
		"somebody may have one": {"", func(l *raftLog) []Op { l.add(handedOut(1)); return []Op{unknown(req(0, 1, Op{Kind: Take, Count: 1}))} }},
		"who was refused has none": {"went to nobody", func(l *raftLog) []Op {
			l.add(handedOut(1))
			return []Op{refused("busy", req(0, 1, Op{Kind: Take, Count: 1}))}
		}},
		"leased twice for one caller": {"went to nobody", func(l *raftLog) []Op {
			l.add(leaseOf(500))
			l.add(leaseOf(500))
			l.add(handedOut(1000))
			return []Op{take(0, 1, "r", keys(l, 1500, 2000)...)}
		}},
		"an answer that was lost":         {"", func(l *raftLog) []Op { l.add(directOf(500)); return nil }},
		"too many answers that were lost": {"a leader may lose", func(l *raftLog) []Op { l.add(directOf(1000), directOf(1000)); return nil }},
		"more than a buffer holds":        {"a leader may lose", func(l *raftLog) []Op { l.add(leaseOf(2000)); return nil }},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLog()
			ops := c.run(l)
			rules := rules
			rules.Buffer = 2500
			expect(t, mustReplay(t, l).Check(history(ops...), rules), c.want)
		})
	}
}

// A leader can lose more than its buffer if its answers to other nodes are lost.
func TestCheckAccountsOfUnansweredKeys(t *testing.T) {
	l := newLog()
	l.add(leaseOf(2000)) // 3,000 with those of the new log
	for unanswered, want := range map[uint64]string{499: "a leader may lose", 500: ""} {
		rules := rules
		rules.Buffer, rules.Unanswered = 2500, unanswered
		expect(t, mustReplay(t, l).Check(history(), rules), want)
	}
}
