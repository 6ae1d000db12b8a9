package oracle

import (
	"testing"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A recovery loses what the survivor does not have, and nothing else.
func TestRecovery(t *testing.T) {
	l := newLog()
	l.add(createOf("x", "u"))      // 4
	l.add(l.generatedOf(100, "g")) // 5
	l.add(&pb.Command{Op: &pb.Command_RecoverCluster{RecoverCluster: &pb.RecoverCluster{
		Node:    &pb.Node{Id: "n1"},
		Grow:    true,
		Version: fsm.Version,
	}}})
	l.add(createOf("y", "again")) // 7
	l.add(takenOf(l.key(0), "t")) // 8
	state := mustReplay(t, l)
	at := Recovery{At: 50 * ms, Began: 50, Ended: 51, Shared: 5, Last: 5, Index: 6}
	_, proof := receipt(0, 10)
	k0, k1, k100, lost, made := l.key(0), l.key(1), l.key(100), l.key(2000), l.key(101)
	before := []Op{take(0, 1, proof, k0, k1), index(4, alias(2, 3, "x", "u")), index(5, generated(4, 5, k100, "g")),
		index(6, update(6, 7, "x", "v")), index(7, alias(8, 9, "y", "u")), index(8, generated(10, 11, made, "h")),
		index(9, remove(12, 13, k100)), take(14, 15, "later", lost), under("k", index(10, take(14, 15, "under k", l.key(2001)))),
		get(16, 17, "x", "v"), unknown(alias(18, 60, "z", "u"))}
	leased := under("l", index(11, take(20, 21, "under l", l.key(5)))) // the survivor has another lease of this key
	after := []Op{index(7, alias(61, 62, "y", "again")), index(8, taken(63, 64, k0, "t")), get(65, 66, "x", "u")}
	for name, c := range map[string]struct {
		want string
		ops  []Op
	}{
		"as it was":                      {"", []Op{get(70, 71, k100, "g"), missing(get(70, 71, made, "")), missing(get(70, 71, "z", ""))}},
		"a lost change is seen":          {noOrder, []Op{get(70, 71, "x", "v")}},
		"a lost link is seen":            {noOrder, []Op{get(70, 71, made, "h")}},
		"a lost deletion is seen":        {noOrder, []Op{missing(get(70, 71, k100, ""))}},
		"a lost key comes again":         {"given twice", []Op{take(70, 71, "new", lost)}},
		"the key of a lost link comes":   {"given twice", []Op{take(70, 71, "new", made)}},
		"a key from before comes again":  {"given twice", []Op{take(70, 71, "new", k1)}},
		"a lost take was replayed":       {"", []Op{leased, replayed(leased)}},
		"a lost take was executed twice": {"given twice", []Op{leased, index(12, leased)}},
		"two lost takes share a key":     {"given twice", []Op{leased, under("m", leased)}},
		"a receipt from before":          {noOrder, []Op{giveBack(70, 71, proof, k1), taken(72, 73, k1, "t")}},
		"is refused":                     {"", []Op{refused("not_returnable", giveBack(70, 71, proof, k1)), refused("key_bound", taken(72, 73, k0, "t"))}},
		"a link of the survivor is lost": {"acknowledged, but not", []Op{index(5, alias(20, 21, "w", "u"))}},
	} {
		t.Run(name, func(t *testing.T) {
			h := &History{}
			for _, ops := range [][]Op{before, after, c.ops} {
				for _, op := range ops {
					op.Began, op.Ended = uint64(op.Call/ms)+1, uint64(op.Return/ms)+1
					h.Record(op)
				}
			}
			survived := state.Survived(h, at)
			found := append(state.Check(survived, rules), DistinctKeys(survived, rules)...)
			found = append(found, Linearizable(state.Resolve(survived, rules), rules)...)
			expect(t, append(found, LocalReads(survived, rules)...), c.want)
			if ops := at.Before(h).Ops(); len(ops) < len(before) || ops[len(ops)-1].Call >= at.At {
				t.Errorf("before the recovery were %v, want len(ops) >= %d and ops[len(ops)-1].Call < %v",
					ops, len(before), at.At)
			}
		})
	}
}

// A leader that is cut off leases keys for one caller, while the majority gives the first of them to another. After the
// recovery, the caller's retry gets new keys, and nobody gets the rest of that lease.
func TestAccountsOfALeaseThatOnlyTheSurvivorHad(t *testing.T) {
	lease := func() *pb.Command {
		c := directOf(2)
		c.Idempotency = &pb.IdempotencyKey{Key: "k"}
		return c
	}
	l := newLog()
	l.add(lease()) // 4
	l.add(&pb.Command{Op: &pb.Command_RecoverCluster{RecoverCluster: &pb.RecoverCluster{
		Node:    &pb.Node{Id: "n1"},
		Grow:    true,
		Version: fsm.Version,
	}}})
	l.add(&pb.Command{Op: &pb.Command_Generate{Generate: &pb.Generate{Count: 2}}})
	l.add(lease()) // 7
	state := mustReplay(t, l)
	moves := state.moves[fsm.DefaultKeyspace]
	next := moves[len(moves)-1].grants[0].From
	for given, want := range map[int]string{2: "", 1: "went to nobody"} { // the lease after the recovery is not excused
		retry := under("k", index(7, take(60, 61, "retry", []string{l.key(next), l.key(next + 1)}[:given]...)))
		retry.Count = 2
		h := &History{}
		for _, op := range []Op{under("k", unknown(req(0, 1, Op{Kind: Take, Count: 2}))), take(2, 3, "other", l.key(1000)), retry} {
			op.Began, op.Ended = uint64(op.Call/ms)+1, uint64(op.Return/ms)+1
			h.Record(op)
		}
		survived := state.Survived(h, Recovery{At: 50 * ms, Began: 50, Ended: 51, Shared: 3, Last: 4, Index: 5})
		expect(t, state.Check(survived, rules), want)
	}
}
