package keytable

import (
	"cmp"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

const (
	// MaxLease is the maximum number of keys that one Lease or Generate moves.
	MaxLease = 100_000_000
	// maxGenerateRuns limits the rows that one Generate is expected to write. Each claimed
	// alias among its positions splits a run of unused_keys.
	maxGenerateRuns = 1024
	// MaxLeaseRuns limits the rows that one Lease writes: claimed aliases fragment unused_keys.
	MaxLeaseRuns = 1024
)

// Generate moves positions from above the high-water mark to unused_keys.
func (t *Tables) Generate(op *pb.Generate) *pb.Result {
	s, refused := t.lastLength(op.Keyspace)
	if refused != nil {
		return refused
	}

	more := t.endQuarantine(s)
	if s.row.ClaimFrom != "" {
		t.claimExisting(s)
		if s.row.ClaimFrom != "" {
			return &pb.Result{}
		}
	}

	if s.row.HighWaterMark == s.perm.Size() {
		if more && t.tx.Uses(cmdset.EntryBudgets) {
			return &pb.Result{} // the next Generate continues with the quarantine
		}
		return refusal.New(pb.Code_KEYSPACE_EXHAUSTED, "all %d keys of %q are generated", s.perm.Size(), s.row.Name)
	}
	return &pb.Result{Count: t.generateSome(s, op.Count)}
}

// generateSome generates up to count positions, within the limits of one command.
func (t *Tables) generateSome(s *space, count uint64) (added uint64) {
	ungenerated := s.perm.Size() - s.row.HighWaterMark
	spacing := min(ungenerated/(spacerow.ClaimedAhead(s.row)+1)+1, MaxLease) // the permutation spreads aliases evenly
	return t.generateUpTo(s, s.row.HighWaterMark+min(count, ungenerated, MaxLease, maxGenerateRuns*spacing))
}

// generateUpTo raises the high-water mark to at least mark, and returns the number of new
// unused positions.
func (t *Tables) generateUpTo(s *space, mark uint64) (added uint64) {
	run := keyspace.Run{From: s.row.HighWaterMark, To: max(mark, s.row.HighWaterMark)}
	for _, gap := range t.used(s).Gaps(run) { // skip aliases that were claimed before
		t.expect(t.unused(s).Add(gap), s, gap, "generated before")
		added += gap.Len()
	}
	s.row.HighWaterMark = run.To
	s.row.Unused += added
	s.dirty = true
	return added
}

// Lease moves positions from unused_keys to used_keys, and returns them as grants. Only then
// may a leader hand out their keys.
func (t *Tables) Lease(op *pb.Lease) *pb.Result {
	lengths, refused := t.lengthsOf(op.Keyspace)
	if refused = cmp.Or(refused, t.refuseRedeemable(op.Keyspace)); refused != nil {
		return refused
	}
	result, _ := t.lease(lengths, op)
	return result
}

func (t *Tables) lease(lengths []*space, op *pb.Lease) (*pb.Result, moved) {
	for _, s := range lengths {
		t.endQuarantine(s)
	}

	count := min(op.Count, MaxLease)
	s := lengthToLease(lengths, op, count)
	if refused := t.refuseLease(s, op, count); refused != nil {
		return refused, moved{}
	}

	t.sample(s)
	updateSeal(s.row, op.Sealed)
	t.jump(s, op.Jump)

	row := t.newLease(op)
	m := t.moveToUsed(s, op, count, row)
	if t.tx.Uses(cmdset.Exclusions) {
		t.expect(len(m.runs) > 0, s, keyspace.Run{To: s.row.HighWaterMark}, "all used, but counted otherwise")
	}
	t.recordMove(s, op.Direct, m)

	result := grantsOf(s, row.Lease, m.granted)
	t.accountBuffer(s.first, op.HandedOut)
	if !op.Direct {
		s.first.row.Buffered += result.Count
	}
	return result, m
}

// isForOneCaller reports whether the keys of a lease go to a single request, which has no use
// for a part of them.
func isForOneCaller(op *pb.Lease) bool { return op.Direct || op.LastLength }

// lengthToLease returns the length from which a lease takes its keys. A buffer uses up the
// shorter lengths first.
func lengthToLease(lengths []*space, op *pb.Lease, count uint64) *space {
	if !isForOneCaller(op) {
		for _, s := range lengths {
			if count <= s.row.Unused {
				return s
			}
		}
	}
	return lengths[len(lengths)-1]
}

// refuseLease refuses a lease that would get too few keys. It decides before anything moves, so
// a refusal costs no key.
func (t *Tables) refuseLease(s *space, op *pb.Lease, count uint64) *pb.Result {
	if isForOneCaller(op) && t.sifts(s) {
		if left := t.keysLeft(s, count); left < count {
			refused := refusal.New(pb.Code_NOT_ENOUGH_UNUSED, "asked for %d of %d", op.Count, left)
			refused.Count = s.perm.Size() - s.row.Used - left
			return refused
		}
	}

	if count == 0 || count > s.row.Unused {
		return refusal.New(pb.Code_NOT_ENOUGH_UNUSED, "asked for %d of %d", op.Count, s.row.Unused)
	}
	if s.row.ClaimFrom != "" && t.tx.Uses(cmdset.Jumps) { // after a restore, Generate must first search the unused keys for aliases
		return refusal.New(pb.Code_NOT_ENOUGH_UNUSED, "aliases are being claimed")
	}
	return nil
}

// updateSeal records whether a length may have issued keys after a lease.
func updateSeal(row *pb.Keyspace, sealed bool) {
	if sealed && spacerow.MaySeal(row) {
		row.Seal = pb.Keyspace_SEALED
	} else {
		spacerow.EndSeal(row)
	}
}

// newLease returns the row of used_keys for a lease, with a new id.
func (t *Tables) newLease(op *pb.Lease) *pb.Used {
	row := t.newUsed(pb.Purpose_LEASE)
	row.Lease, row.Direct = t.tx.State.NextLease, op.Direct
	if op.Direct {
		row.Owner = op.Owner
	}
	t.tx.State.NextLease++
	return row
}

// moved is what a lease has moved to used_keys. All runs are in ascending order.
type moved struct {
	runs    []keyspace.Run
	spans   []keyspace.Run // the parts of runs that are not excluded
	granted []keyspace.Run // the parts of spans without a blocked word
	skipped []keyspace.Run // the parts of runs that a jump had skipped
}

// moveToUsed moves up to count keys from unused_keys to used_keys, where row describes their lease.
func (t *Tables) moveToUsed(s *space, op *pb.Lease, count uint64, row *pb.Used) moved {
	if run, ok := t.takeFront(s, op, count); ok {
		runs, skipped := []keyspace.Run{run}, t.advancePast(s, run)
		t.usedRows(s).Put(run, row)
		return moved{runs: runs, spans: runs, granted: runs, skipped: skipped}
	}
	if t.sifts(s) {
		return t.moveSifted(s, count, row)
	}

	runs, skipped := t.takeUnused(s, count)
	for _, run := range runs {
		t.expect(t.used(s).Insert(run, row), s, run, "unused, and used too")
	}
	return moved{runs: runs, spans: runs, granted: runs, skipped: skipped}
}

// recordMove updates the counters of a length after a lease, and watches the runs that were
// never leased before.
func (t *Tables) recordMove(s *space, direct bool, m moved) {
	for _, run := range m.skipped {
		t.watch(s, direct, run)
	}
	for _, run := range m.runs {
		t.watch(s, direct, keyspace.Run{From: max(run.From, s.row.LeasedTo), To: run.To})
		s.row.LeasedTo = max(s.row.LeasedTo, run.To)
	}

	positions := schema.CountPositions(m.runs)
	s.row.Unused -= positions
	s.row.Used += positions
	s.dirty = true
}

// grantsOf returns the result of a lease that grants these runs.
func grantsOf(s *space, lease uint64, runs []keyspace.Run) *pb.Result {
	var id uint32 // grants name the first length as 0
	if s != s.first {
		id = s.row.Id
	}

	result := &pb.Result{}
	for _, run := range runs {
		result.Grants = append(result.Grants, &pb.Grant{Lease: lease, From: run.From, Count: run.Len(), Space: id})
		result.Count += run.Len()
	}
	return result
}

// accountBuffer subtracts handedOut from the count of keys in the leader's buffer. In a new
// term, it first counts what the previous leader left as lost. s is the first length, whose row
// has the counts for the whole key space.
func (t *Tables) accountBuffer(s *space, handedOut uint64) {
	s.dirty = true
	if s.row.BufferTerm != t.tx.Term {
		s.row.Lost += s.row.Buffered
		s.row.Buffered, s.row.BufferTerm = 0, t.tx.Term
		s.tally().HandedOut = 0
	}
	s.tally().HandedOut += handedOut
	s.row.Buffered -= min(handedOut, s.row.Buffered)
}

// Release moves positions that a leader has leased for its buffer, and not handed out, back to
// unused_keys.
func (t *Tables) Release(op *pb.Release) *pb.Result {
	lengths, refused := t.lengthsOf(op.Keyspace)
	if refused != nil {
		return refused
	}
	if op.Unseal {
		lengths[0].row.Seal, lengths[0].dirty = pb.Keyspace_UNSEALED, true
	}
	if op.Term != 0 && t.tx.Uses(cmdset.LateRelease) {
		return t.releaseLate(lengths, op)
	}

	t.sample(lengths[0])
	result := &pb.Result{}
	for _, g := range op.Grants {
		s := grantSpace(lengths, g)
		if s != nil && t.free(s, g, func(u *pb.Used) bool { return u.Term == t.tx.Term }) {
			result.Count += g.Count
			result.Grants = append(result.Grants, g)
		}
	}

	t.accountBuffer(lengths[0], op.HandedOut)
	buffered := &lengths[0].row.Buffered
	*buffered -= min(result.Count, *buffered)
	return result
}
