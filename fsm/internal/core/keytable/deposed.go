package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/internal/core/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A deposed leader that is still running returns the keys that it has not handed out through
// the new leader. The machine accepts a key only if nobody else can have it:
//
//   - Its row still has the same lease and term. A position that was freed and leased again has
//     a new lease.
//   - It never had a link. Somebody may have guessed the key and bound it.
//   - It was leased after the last recovery. An older lease may have been released, and the
//     key issued again, in the part of the log that was lost.

// MaxLate is the maximum number of positions that one Release can free after the term of their
// lease: each position may need a lookup of its link.
const MaxLate = 8192

// releaseLate is Release for the buffer of a deposed leader.
func (t *Tables) releaseLate(lengths []*space, op *pb.Release) *pb.Result {
	if op.Term >= t.tx.Term {
		return refusal.New(pb.Code_INVALID, "term %d is not over in term %d", op.Term, t.tx.Term)
	}

	recovered := lostlog.LastRecovery(t.tx.State)
	result := &pb.Result{}
	limit := uint64(MaxLate)
	for _, g := range op.Grants {
		s := grantSpace(lengths, g)
		if s == nil || g.Count > limit || g.From >= s.perm.Size() || g.Count > s.perm.Size()-g.From {
			continue
		}
		limit -= g.Count
		if !t.anyBound(s, g) && t.free(s, g, func(u *pb.Used) bool {
			return u.Term == op.Term && u.Index > recovered
		}) {
			result.Count += g.Count
			result.Grants = append(result.Grants, g)
		}
	}

	first := lengths[0]
	t.accountBuffer(first, 0)
	found := result.Count
	if found > 0 { // a retry frees nothing, and its HandedOut has already been counted
		found += min(op.HandedOut, first.row.Lost)
	}

	found = min(found, first.row.Lost)
	first.row.Lost -= found
	first.row.Regained += found
	return result
}

// free moves a grant from a leader's buffer back to unused_keys, if allowed accepts all its
// rows. It moves the whole grant or nothing, and reports which.
func (t *Tables) free(s *space, g *pb.Grant, allowed func(*pb.Used) bool) bool {
	run := keyspace.Run{From: g.From, To: g.From + g.Count}
	ok := g.From >= s.row.Floor && t.used(s).Cut(run, func(u *pb.Used) bool {
		return u.Lease == g.Lease && u.Purpose == pb.Purpose_LEASE && !u.Direct && allowed(u)
	})
	if ok {
		t.expect(t.unused(s).Add(run), s, run, "leased, and unused too")
		t.rewind(s, run)
		t.countFreed(s, run)
	}
	return ok
}
