package oracle

import (
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Each key that was leased is with a caller, in the buffer, lost, or back.
func TestCheckAccounts(t *testing.T) {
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
			l.add(reportOf(10))
			return []Op{take(0, 1, "r", keys(l, 0, 10)...)}
		}},
		"given as links": {"", func(l *raftLog) []Op {
			l.add(l.generatedOf(0, "u"), l.generatedOf(1, "v"))
			l.add(reportOf(2))
			return []Op{generated(0, 1, l.key(0), "u"), unknown(generated(0, 1, "", "v"))}
		}},
		"given, and then a link's": {"went to nobody", func(l *raftLog) []Op { // a key counts once
			l.add(takenOf(l.key(0), "u"))
			l.add(reportOf(2))
			return []Op{take(0, 1, "r", l.key(0)), taken(2, 3, l.key(0), "u")}
		}},
		"given back by the leader": {"", func(l *raftLog) []Op {
			l.add(releaseOf(10, 990))
			l.add(reportOf(10))
			return []Op{take(0, 1, "r", keys(l, 0, 10)...)}
		}},
		"given back and leased anew": {"went to nobody", func(l *raftLog) []Op {
			l.add(releaseOf(10, 990))
			l.add(leaseOf(990))
			l.add(reportOf(11))
			return []Op{take(0, 1, "r", keys(l, 0, 10)...)}
		}},
		"nobody has them": {"went to nobody", func(l *raftLog) []Op {
			l.add(reportOf(1000))
			return nil
		}},
		"somebody may have one": {"", func(l *raftLog) []Op {
			l.add(reportOf(1))
			return []Op{unknown(req(0, 1, Op{Kind: Take, Count: 1}))}
		}},
		"who was refused has none": {"went to nobody", func(l *raftLog) []Op {
			l.add(reportOf(1))
			return []Op{refused("busy", req(0, 1, Op{Kind: Take, Count: 1}))}
		}},
		"leased twice for one caller": {"went to nobody", func(l *raftLog) []Op {
			l.add(leaseOf(500))
			l.add(leaseOf(500))
			l.add(reportOf(1000))
			return []Op{take(0, 1, "r", keys(l, 1500, 2000)...)}
		}},
		"an answer that was lost": {"", func(l *raftLog) []Op {
			l.add(directOf(500))
			return nil
		}},
		"too many answers that were lost": {"a leader may lose", func(l *raftLog) []Op {
			l.add(directOf(1000), directOf(1000))
			return nil
		}},
		"more than a buffer holds": {"a leader may lose", func(l *raftLog) []Op {
			l.add(leaseOf(2000))
			return nil
		}},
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

// Keys in lost answers excuse only the term whose leader has sent them.
func TestCheckAccountsOfUnansweredKeys(t *testing.T) {
	l := newLog()
	l.add(leaseOf(2000)) // 3,000 with those of the new log
	sent := func(lease, count uint64) []Handout {
		return []Handout{{Keyspace: "default", Keys: &pb.Grant{Lease: lease, From: 1000, Count: count}}}
	}
	for name, c := range map[string]struct {
		unanswered uint64
		issued     []Handout
		want       string
	}{
		"sent and missed":               {500, sent(2, 500), ""},
		"too few were sent":             {500, sent(2, 499), "a leader may lose"},
		"sent under another lease":      {500, sent(7, 500), "a leader may lose"},
		"missed, but never sent":        {5000, nil, "a leader may lose"},
		"sent, but no node missed them": {499, sent(2, 500), "reached nobody"},
	} {
		t.Run(name, func(t *testing.T) {
			rules := rules
			rules.Buffer = 2500
			rules.Unanswered = c.unanswered
			rules.Issued = c.issued
			expect(t, mustReplay(t, l).Check(history(), rules), c.want)
		})
	}
}

// A term may end with one lease in flight, however many callers have given up.
func TestCheckAccountsOfAbandonedLeases(t *testing.T) {
	for leases, want := range map[int]string{1: "", 2: "a leader may lose"} {
		l := newLog()
		var ops []Op
		for range leases {
			l.add(leaseOf(700))
			ops = append(ops, unknown(req(0, 1, Op{Kind: Take, Count: 700})))
		}
		rules := rules
		rules.Buffer = 1000
		expect(t, mustReplay(t, l).Check(history(ops...), rules), want)
	}
}
