package identity

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

func at(term, index uint64) raftlog.Position { return raftlog.Position{Term: term, Index: index} }

func TestWhichSideOutranksTheOther(t *testing.T) {
	first, second := Lineage{Count: 1, ID: 1, From: at(2, 10)}, Lineage{Count: 2, ID: 2, From: at(100, 50)}
	chosen := Lineage{Count: 1, ID: 3, From: at(3, 20), Chosen: 1}
	for name, c := range map[string]struct{ worse, better Card }{
		"only the lost nodes have changes": {Card{Lineage: first, Changed: at(2, 10), Serves: true}, Card{Changed: at(2, 11)}},
		"they have replaced entries":       {Card{Lineage: first, Changed: at(2, 10), Serves: true}, Card{Changed: at(3, 9)}},
		"only the survivor has changes":    {Card{Changed: at(2, 10), Serves: true}, Card{Lineage: first, Changed: at(100, 13)}},
		"both have, and one serves":        {Card{Lineage: first, Changed: at(100, 13)}, Card{Changed: at(2, 11), Serves: true}},
		"both have, and both serve":        {Card{Changed: at(3, 99), Serves: true}, Card{Lineage: first, Changed: at(100, 13), Serves: true}},
		"neither has":                      {Card{Lineage: first, Serves: true}, Card{Serves: true}},
		"an admin has chosen":              {Card{Lineage: first, Changed: at(100, 13), Serves: true}, Card{Lineage: chosen, Changed: at(3, 20)}},
		"the chosen side has nothing":      {Card{Lineage: chosen, Serves: true}, Card{Lineage: first, Changed: at(100, 13)}},
		"the first of two forks counts":    {Card{Lineage: second, Ancestors: []Lineage{first}, Serves: true}, Card{Changed: at(2, 11)}},
		"but not a shared one":             {Card{Lineage: second, Ancestors: []Lineage{first}, Changed: at(100, 50), Serves: true}, Card{Lineage: first, Changed: at(100, 51)}},
		"a fork that no card lists":        {Card{Lineage: second, Changed: at(200, 60)}, Card{Changed: at(2, 5), Serves: true}},
		"an older build":                   {Card{Lineage: first, Serves: true}, Card{Changed: UnknownChange}},
	} {
		if !c.better.outranks(c.worse) || c.worse.outranks(c.better) {
			t.Errorf("%s: the wrong side goes on", name)
		}
	}
}

func TestExactlyOneSideOutranksTheOther(t *testing.T) {
	card := func(bits, id uint64) Card {
		return Card{Serves: bits&1 != 0, Changed: at(0, bits&2), Lineage: Lineage{ID: id, Chosen: bits & 4, Count: 1 + bits>>3&1, From: at(0, bits>>4)}}
	}
	for bits := range uint64(64 * 64) {
		if a, b := card(bits%64, 1), card(bits/64, 2); a.outranks(b) == b.outranks(a) {
			t.Errorf("%+v and %+v: both or neither", a, b)
		}
	}
}
