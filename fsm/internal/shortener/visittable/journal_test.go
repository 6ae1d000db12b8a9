package visittable

import (
	"fmt"
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/txn/txntest"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func newJournal(t *testing.T) (*txntest.Log, *Journal) {
	l := txntest.New(t)
	j := NewJournal(&l.Tx)
	l.Check(j.Load(l.DB))
	return l, j
}

// onceEach returns a batch with one visit for each of some links.
func onceEach(links int, referrer string) []*pb.VisitGroup {
	g := &pb.VisitGroup{
		Quarter:  96_000,
		Referrer: referrer,
		Counts:   slices.Repeat([]uint64{1}, links),
		Latest:   make([]uint32, links),
	}
	for i := range links {
		g.Keys = append(g.Keys, fmt.Sprint("link-", i))
	}
	return []*pb.VisitGroup{g}
}

func checkJournal(l *txntest.Log, change func(key, value []byte) []byte) (err error) {
	var c JournalCheck
	l.Check(l.DB.Scan(store.VisitJournal, nil, nil, func(key, value []byte) bool {
		if value = change(key, value); value != nil {
			err = c.Row(key, value, cmdset.Of(l.Tx.State))
		}
		return err == nil
	}))
	if err != nil {
		return err
	}
	return c.End()
}

func unchanged(_, value []byte) []byte { return value }

// However many batches have visited a link, it is written about once. A restart changes nothing.
func TestFoldsMergeBatches(t *testing.T) {
	const links, batches, step = 2000, 10, 200
	l, j := newJournal(t)
	for range batches {
		l.Apply(func() { j.Append(onceEach(links, "")) })
	}
	writes, visits := 0, uint64(0)
	for folds := 0; j.head.Bytes > 0; folds++ {
		l.Check(j.Load(l.DB))
		l.Check(checkJournal(l, unchanged))
		l.Apply(func() {
			taken, _ := j.Take(step)
			if len(taken) >= step+rowElements || folds > links {
				t.Fatalf("fold %d has %d links; want at most %v and less than %v",
					folds, len(taken), links, step+rowElements)
			}
			for _, link := range taken {
				writes, visits = writes+1, visits+link.Visits.Visits
			}
		})
	}
	if visits != links*batches || writes > links*11/10 || l.Count(store.VisitJournal) != 1 {
		t.Errorf("%d visits in %d writes; %d rows are left; want %v, at most %v and 1",
			visits, writes, l.Count(store.VisitJournal), links*batches, links*11/10)
	}
}

func TestAFoldOfOneLinkIsBounded(t *testing.T) {
	l, j := newJournal(t)
	var groups []*pb.VisitGroup
	for i := range 1000 {
		groups = append(groups, onceEach(1, fmt.Sprint(i, ".example"))...)
	}
	l.Apply(func() {
		j.Append(groups)
		if taken, _ := j.Take(10); taken[0].Visits.Visits != 2*rowElements {
			t.Errorf("%d visits were taken, want %v", taken[0].Visits.Visits, 2*rowElements)
		}
	})
}

func TestAFullJournalHasRoomAfterAFold(t *testing.T) {
	l, j := newJournal(t)
	j.maxBytes = 20_000
	for batches := 0; !j.IsFull(); batches++ {
		l.Apply(func() { j.Append(onceEach(500, "")) })
		if batches > 3 {
			t.Fatalf("%v is not full: got %d, want at most 3", j.head, batches)
		}
	}
	l.Apply(func() { j.Take(400) })
	if j.IsFull() {
		t.Errorf("%v is still full", j.head)
	}
}

func TestJournalCheckMissesNoRow(t *testing.T) {
	l, j := newJournal(t)
	l.Apply(func() { j.Append(onceEach(3, "")) })
	for lost := range l.Count(store.VisitJournal) {
		for _, instead := range [][]byte{nil, {0xff}} {
			row := -1
			err := checkJournal(l, func(_, value []byte) []byte {
				if row++; row == lost {
					return instead
				}
				return value
			})
			if err == nil {
				t.Errorf("row %d may be %v", lost, instead)
			}
		}
	}
}

func TestOnlyTheLongestSilentSourceIsForgotten(t *testing.T) {
	l, j := newJournal(t)
	l.Apply(func() {
		for source := range uint64(maxSources) {
			j.Accept(source, 1)
		}
		j.Accept(0, 2)
		j.Accept(maxSources, 1)
	})
	l.Check(j.Load(l.DB))
	check.Equal(t, fmt.Sprint(j.Has(0, 1), j.Has(0, 2), j.Has(0, 3), j.Has(1, 1), j.Has(2, 1)),
		"true true false false true")
}
