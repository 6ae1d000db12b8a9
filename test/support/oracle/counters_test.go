package oracle

import (
	"math"
	"testing"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

func reportOf(handedOut uint64) *pb.Command {
	return &pb.Command{Op: &pb.Command_Release{Release: &pb.Release{HandedOut: handedOut}}}
}

func TestSumOfCounters(t *testing.T) {
	whole := Counters{
		Size:     255,
		Issued:   1,
		Left:     2,
		Returned: 4,
		Lost:     8,
		Burned:   16,
		Excluded: 32,
		Blocked:  64,
		Aliases:  128,
	}
	for counters, want := range map[Counters]string{
		whole:                         "",
		{Size: 10, Left: 9}:           "the counters add up to 1 less than the size",
		{Size: 10, Left: 10, Lost: 1}: "the counters add up to more than the size",
		{Size: 10, Left: 11, Lost: math.MaxUint64}: "the counters add up to more than the size",
	} {
		if got := counters.SumFault(); got != want {
			t.Errorf("%+v: got %q, want %q", counters, got, want)
		}
	}
}

// Of the 1,000 keys in the buffer, callers have received three and returned one, and a link has a fourth.
func TestCheckCounters(t *testing.T) {
	l := newUpgradedLog()
	signed, proof := receipt(0, 3)
	ops := []Op{
		take(0, 1, proof, l.key(0), l.key(1), l.key(2)),
		index(l.add(returnOf(signed, l.key(1))), giveBack(2, 3, proof, l.key(1))),
		index(l.add(l.generatedOf(3, "u")), generated(4, 5, l.key(3), "u")),
		index(l.add(l.excludeOf(l.key(5000))), exclude(6, 7, l.key(5000))),
	}
	l.add(reportOf(4))
	sameTerm := mustReplay(t, l)
	l.term++
	l.add(&pb.Command{Op: &pb.Command_Generate{Generate: &pb.Generate{Count: 1}}})
	nextTerm := mustReplay(t, l)

	unanswered := []Op{unknown(req(8, 9, Op{Kind: Take, Count: 500}))}
	for name, c := range map[string]struct {
		want     string
		state    *Replayed
		more     []Op
		counters Counters
	}{
		"true": {"", sameTerm, nil, Counters{Issued: 3, Buffered: 996, Excluded: 1}},
		"one too many": {"too many keys count as issued", sameTerm, nil, Counters{
			Issued:   4,
			Buffered: 995,
			Excluded: 1,
		}},
		"one too few": {"too few keys count", sameTerm, nil, Counters{
			Issued:   2,
			Buffered: 997,
			Excluded: 1,
		}},
		"one burned key among doubts": {"than the 999 that leases", sameTerm, unanswered, Counters{
			Issued:   4,
			Buffered: 996,
			Excluded: 1,
		}},
		"the exclusion is not counted": {"1 keys were excluded", sameTerm, nil, Counters{Issued: 3, Buffered: 996}},
		"it is counted twice": {"1 keys were excluded", sameTerm, nil, Counters{
			Issued:   3,
			Buffered: 996,
			Excluded: 2,
		}},
		"the leader has died":         {"", nextTerm, nil, Counters{Issued: 3, Lost: 996, Excluded: 1}},
		"before its last report":      {"", nextTerm, nil, Counters{Issued: 1, Lost: 998, Excluded: 1}},
		"its buffer counts as left":   {"996 granted keys are neither", nextTerm, nil, Counters{Issued: 3, Excluded: 1}},
		"its buffer counts as issued": {"too many keys count as issued", nextTerm, nil, Counters{Issued: 999, Excluded: 1}},
		"a caller may have some":      {"", nextTerm, unanswered, Counters{Issued: 503, Lost: 496, Excluded: 1}},
		"but no more than it wanted": {"too many keys count as issued", nextTerm, unanswered, Counters{
			Issued:   504,
			Lost:     495,
			Excluded: 1,
		}},
	} {
		t.Run(name, func(t *testing.T) {
			rules := rules
			c.counters.Name = fsm.DefaultKeyspace
			rules.Counters = []Counters{c.counters}
			expect(t, c.state.Check(history(append(c.more, ops...)...), rules), c.want)
		})
	}
}

// A link may waste a key only during an exclusion.
func TestAccountsOfKeysLentDuringAnExclusion(t *testing.T) {
	l := newUpgradedLog()
	exclusion := index(l.add(l.excludeOf(l.key(5000))), exclude(10, 20, l.key(5000)))
	l.add(reportOf(1))
	state := mustReplay(t, l)

	expect(t, state.Check(history(exclusion, refused("too_many_links", generated(5, 15, "", "u"))), rules), "")
	expect(t, state.Check(history(exclusion, refused("too_many_links", generated(5, 9, "", "u"))), rules), "went to nobody")
}
