package refmodel

import (
	"cmp"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// heldRun is a run of positions that were leased when a restore burned them.
type heldRun struct{ from, to, lease, index uint64 }

// hold adds a run above all others.
func (s *Space) hold(run heldRun) {
	if n := len(s.held) - 1; n >= 0 && s.held[n].to == run.from && s.held[n].lease == run.lease {
		s.held[n].to = run.to
	} else {
		s.held = append(s.held, run)
	}
}

// holdLeases keeps the leases of the state before a restore.
func (s *Space) holdLeases(before *Space) {
	runs := slices.Clone(before.held)
	before.rowOf.visit(0, before.Perm.Size(), func(from, to uint64, row uint32) {
		if u := before.rows[row]; u.Purpose == pb.Purpose_LEASE {
			runs = append(runs, heldRun{from, to, u.Lease, u.Index})
		}
	})
	slices.SortFunc(runs, func(a, b heldRun) int { return cmp.Compare(a.from, b.from) })
	for _, run := range runs {
		s.hold(run)
	}
}

// taken is Used for somebody who wants to create a link: a held position still has its lease,
// and is in no buffer.
func (s *Space) taken(pos uint64) *pb.Used {
	for _, run := range s.held {
		if run.from <= pos && pos < run.to {
			return &pb.Used{Purpose: pb.Purpose_LEASE, Lease: run.lease, Index: run.index, Direct: true}
		}
	}
	return s.Used(pos)
}

func (l *loader) held() error {
	row := &pb.Used{}
	return each(l.rows, store.HeldKeys, row, func(key, _ []byte) error {
		s, from, err := l.run(key)
		if err == nil {
			s.hold(heldRun{from, row.To, row.Lease, row.Index})
		}
		return err
	})
}
