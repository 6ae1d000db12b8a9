package fsm

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/lostlog"
	"github.com/kgs-cluster/kgs/fsm/internal/receipts"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/spacerow"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

const (
	// DefaultKeyspace is the key space of requests that do not name one.
	DefaultKeyspace = spacerow.Default
	// MaxLease is the maximum number of keys that one Lease or Generate moves.
	MaxLease = 100_000_000
	// maxGenerateRuns limits the expected number of claimed aliases among the positions of one Generate: it
	// adds a run to unused_keys between any two of them.
	maxGenerateRuns = 1024
	// maxLeaseRuns limits the rows that one Lease writes: claimed aliases fragment unused_keys.
	maxLeaseRuns = 1024
	// Quarantine is how long returned keys wait before they can be issued again. It is longer than
	// idempotency keys are kept, so the replayed result of an old request never contains keys that
	// another caller has by now.
	Quarantine = IdempotencyKept + time.Hour
	// maxQuarantineRows is the number of returned runs that one entry moves out of quarantine. The entry may
	// move one more for each run that it returns, so that runs that are due cannot pile up.
	maxQuarantineRows = 512
	// oldQuarantineRows is the limit for one command before version 3.
	oldQuarantineRows = 64
)

// lengthsOf returns the lengths of a key space; "" is the default one.
func (m *Machine) lengthsOf(name string) ([]*space, *pb.Result) {
	if name == "" {
		name = DefaultKeyspace
	}
	if lengths := m.lengths[name]; lengths != nil {
		return lengths, nil
	}
	return nil, refusal.New(pb.Code_KEYSPACE_NOT_FOUND, "%q", name)
}

// spaceNamed returns the last length of a key space.
func (m *Machine) spaceNamed(name string) (*space, *pb.Result) {
	lengths, refused := m.lengthsOf(name)
	if refused != nil {
		return nil, refused
	}
	return lengths[len(lengths)-1], nil
}

// spaceWith returns the length of a key space to which the key can belong.
func (m *Machine) spaceWith(name, key string) (*space, *pb.Result) {
	lengths, refused := m.lengthsOf(name)
	if refused != nil {
		return nil, refused
	}
	return lengthOf(lengths, key), nil
}

func (m *Machine) generate(op *pb.Generate) *pb.Result {
	s, refused := m.spaceNamed(op.Keyspace)
	if refused != nil {
		return refused
	}
	more := m.endQuarantine(s)
	if s.row.ClaimFrom != "" {
		if m.claimAliases(s); s.row.ClaimFrom != "" {
			return &pb.Result{}
		}
	}
	if s.row.HighWaterMark == s.perm.Size() {
		if more && m.tx.Uses(cmdset.EntryBudgets) {
			return &pb.Result{} // the next Generate continues with the quarantine
		}
		return refusal.New(pb.Code_KEYSPACE_EXHAUSTED, "all %d keys of %q are generated", s.perm.Size(), s.row.Name)
	}
	return &pb.Result{Count: m.generateSome(s, op.Count)}
}

// generateSome generates up to count positions, within the limits of one command.
func (m *Machine) generateSome(s *space, count uint64) (added uint64) {
	ungenerated := s.perm.Size() - s.row.HighWaterMark
	spacing := min(ungenerated/(s.claimedAhead()+1)+1, MaxLease) // the permutation spreads aliases evenly
	return m.generateUpTo(s, s.row.HighWaterMark+min(count, ungenerated, MaxLease, maxGenerateRuns*spacing))
}

// generateUpTo raises the high-water mark to at least mark, and returns the number of new unused positions.
func (m *Machine) generateUpTo(s *space, mark uint64) (added uint64) {
	run := keyspace.Run{From: s.row.HighWaterMark, To: max(mark, s.row.HighWaterMark)}
	for _, gap := range m.used(s).Gaps(run) { // skip aliases that were claimed before
		m.expect(m.unused(s).Add(gap), s, gap, "generated before")
		added += gap.Len()
	}
	s.row.HighWaterMark = run.To
	s.row.Unused += added
	s.dirty = true
	return added
}

// claimedAhead returns the number of aliases above the high-water mark.
func (s *space) claimedAhead() uint64 { return s.row.Unused + s.row.Used - s.row.HighWaterMark }

func (m *Machine) lease(op *pb.Lease) *pb.Result {
	lengths, refused := m.lengthsOf(op.Keyspace)
	if refused != nil {
		return refused
	}
	for _, s := range lengths {
		m.endQuarantine(s)
	}
	s := lengths[len(lengths)-1]
	count := min(op.Count, MaxLease)
	if !op.Direct && !op.LastLength {
		for _, older := range slices.Backward(lengths) {
			if count <= older.row.Unused {
				s = older
			}
		}
	}
	if count == 0 || count > s.row.Unused {
		return refusal.New(pb.Code_NOT_ENOUGH_UNUSED, "asked for %d of %d", op.Count, s.row.Unused)
	}
	if s.row.ClaimFrom != "" && m.tx.Uses(cmdset.Jumps) { // a restore has spared keys, and Generate has yet to look for aliases among them
		return refusal.New(pb.Code_NOT_ENOUGH_UNUSED, "aliases are being claimed")
	}
	if op.Sealed && MaySeal(s.row) {
		s.row.Seal = pb.Keyspace_SEALED
	} else {
		spacerow.EndSeal(s.row)
	}
	m.jump(s, op.Jump)
	var id uint32 // for the grants; 0 is the first length
	if s != lengths[0] {
		id = s.row.Id
	}
	row := &pb.Used{
		Purpose: pb.Purpose_LEASE, Lease: m.tx.State.NextLease, Direct: op.Direct,
		Node: m.tx.Node, Term: m.tx.Term, Index: m.tx.Index, Time: m.tx.State.Clock,
	}
	if op.Direct {
		row.Owner = op.Owner
	}
	m.tx.State.NextLease++
	result := &pb.Result{}
	runs, skipped := m.takeUnused(s, count)
	for _, run := range runs {
		m.expect(m.used(s).Insert(run, row), s, run, "unused, and used too")
		result.Grants = append(result.Grants, &pb.Grant{Lease: row.Lease, From: run.From, Count: run.Len(), Space: id})
		result.Count += run.Len()
		if run.From >= s.row.LeasedTo || slices.ContainsFunc(skipped, func(r keyspace.Run) bool { return r.Contains(run.From) && run.To <= r.To }) {
			m.watch(s, row, run)
		}
		s.row.LeasedTo = max(s.row.LeasedTo, run.To)
	}
	m.accountBuffer(lengths[0], op.HandedOut)
	if !op.Direct {
		lengths[0].row.Buffered += result.Count
	}
	s.row.Unused -= result.Count
	s.row.Used += result.Count
	s.dirty = true
	return result
}

// accountBuffer keeps track of the number of keys in the leader's buffer. The row of the first length counts
// those of all lengths. What a previous leader left in its buffer is counted as lost.
func (m *Machine) accountBuffer(s *space, handedOut uint64) {
	s.dirty = true
	if s.row.BufferTerm != m.tx.Term {
		s.row.Lost += s.row.Buffered
		s.row.Buffered, s.row.BufferTerm = 0, m.tx.Term
	}
	s.row.Buffered -= min(handedOut, s.row.Buffered)
}

func (m *Machine) release(op *pb.Release) *pb.Result {
	lengths, refused := m.lengthsOf(op.Keyspace)
	if refused != nil {
		return refused
	}
	if op.Unseal {
		lengths[0].row.Seal, lengths[0].dirty = pb.Keyspace_UNSEALED, true
	}
	if op.Term != 0 && m.tx.Uses(cmdset.LateRelease) {
		return m.releaseLate(lengths, op)
	}
	result := &pb.Result{}
	for _, g := range op.Grants {
		s := grantSpace(lengths, g)
		if s != nil && m.free(s, g, func(u *pb.Used) bool { return u.Term == m.tx.Term }) {
			result.Count += g.Count
			result.Grants = append(result.Grants, g)
		}
	}
	m.accountBuffer(lengths[0], op.HandedOut)
	buffered := &lengths[0].row.Buffered
	*buffered -= min(result.Count, *buffered)
	return result
}

// returnKeys moves keys into quarantine. By default it returns either all keys or none; with op.Partly it
// skips those that cannot be returned. The result's detail says why the first of them cannot.
func (m *Machine) returnKeys(op *pb.ReturnKeys) *pb.Result {
	receipt, err := receipts.OpenOwn(op.As, m.tx.State.ReceiptSecret, op.Receipt)
	if err != nil {
		return refusal.New(pb.Code_INVALID_RECEIPT, "%v", err)
	}
	s := m.spaceByID(receipt.Space)
	if s == nil {
		return refusal.New(pb.Code_INVALID_RECEIPT, "its key space is gone")
	}
	positions := make([]uint64, 0, len(op.Keys))
	var others *pb.Result
	for _, key := range op.Keys {
		pos, refused := m.returnable(s, receipt, key)
		switch {
		case refused == nil:
			positions = append(positions, pos)
		case !op.Partly:
			return refused
		case others == nil:
			others = refused
		}
	}
	slices.Sort(positions)
	for i := 1; i < len(positions); i++ {
		if positions[i] == positions[i-1] {
			return refusal.New(pb.Code_NOT_RETURNABLE, "%s is named twice", s.perm.AppendKey(nil, positions[i]))
		}
	}
	for _, run := range runsOf(positions) {
		m.quarantine(s, run)
	}
	if m.tx.Uses(cmdset.EntryBudgets) {
		m.endQuarantine(s)
	}
	return &pb.Result{Count: uint64(len(positions)), Detail: others.GetDetail()}
}

// returnable checks a key against the receipt and against the key's current state.
func (m *Machine) returnable(s *space, receipt Receipt, key string) (uint64, *pb.Result) {
	pos, ok := s.perm.Position(key)
	if !ok {
		return 0, refusal.New(pb.Code_NOT_RETURNABLE, "%s is not a key of %q: %s", key, s.row.Name, s.perm.Fault(key))
	}
	lease, ok := receipts.LeaseOf(receipt, pos)
	if !ok {
		return 0, refusal.New(pb.Code_NOT_RETURNABLE, "%s is not of this receipt", key)
	}
	row := m.leased(s, pos)
	if row.GetPurpose() == pb.Purpose_BLOCKED {
		return 0, refusal.New(pb.Code_NOT_RETURNABLE, "%s was burned by a restore", key)
	}
	if row == nil || row.Lease != lease || row.Purpose != pb.Purpose_LEASE {
		return 0, refusal.New(pb.Code_NOT_RETURNABLE, "%s was returned before", key)
	}
	if m.tx.Uses(cmdset.FinalRecoveries) && row.Index <= lostlog.LastRecovery(m.tx.State) { // a repeated request gets a new receipt, but lost entries may have bound the key
		return 0, refusal.New(pb.Code_NOT_RETURNABLE, "%s was taken before the cluster was recovered", key)
	}
	if pos < s.row.Floor {
		return 0, refusal.New(pb.Code_NOT_RETURNABLE, "%s is below the floor of the key space", key)
	}
	if m.isBound(s, lease, pos, m.folding.Canonical(key)) {
		return 0, refusal.New(pb.Code_NOT_RETURNABLE, "%s is, or was, bound to a link", key)
	}
	return pos, nil
}

// runsOf joins sorted, distinct positions into runs.
func runsOf(positions []uint64) []keyspace.Run {
	var runs []keyspace.Run
	for _, pos := range positions {
		if n := len(runs); n > 0 && runs[n-1].To == pos {
			runs[n-1].To++
		} else {
			runs = append(runs, keyspace.Run{From: pos, To: pos + 1})
		}
	}
	return runs
}

// quarantine marks leased positions, which may span several rows, as returned.
func (m *Machine) quarantine(s *space, run keyspace.Run) {
	m.used(s).Cut(run, func(*pb.Used) bool { return true })
	m.usedRows(s).Put(run, &pb.Used{ // Cut has removed all rows of the run
		Purpose: pb.Purpose_RETURNED,
		Node:    m.tx.Node, Term: m.tx.Term, Index: m.tx.Index, Time: m.tx.State.Clock,
	})
	m.tx.Batch.Put(store.Quarantine, quarantineKey(s.row.Id, m.tx.State.Clock+Quarantine.Milliseconds(), run.From),
		binary.BigEndian.AppendUint64(nil, run.To))
	m.entry.moved--
	s.row.Returned += run.Len()
	s.dirty = true
}

// endQuarantine moves returned runs whose quarantine is over to unused_keys. It reports whether
// there may be more of them.
func (m *Machine) endQuarantine(s *space) (more bool) {
	if s.row.Returned == 0 {
		return false
	}
	most := oldQuarantineRows
	if m.tx.Uses(cmdset.EntryBudgets) {
		most = maxQuarantineRows - m.entry.moved
	}
	type row struct {
		key []byte
		run keyspace.Run
	}
	var over []row
	m.tx.Batch.Scan(store.Quarantine, schema.SpaceKey(s.row.Id), quarantineKey(s.row.Id, m.tx.State.Clock+1, 0), func(key, value []byte) bool {
		if more = len(over) == most; more {
			return false
		}
		over = append(over, row{slices.Clone(key), keyspace.Run{
			From: binary.BigEndian.Uint64(key[12:]), To: binary.BigEndian.Uint64(value)}})
		return true
	})
	for _, r := range over {
		m.tx.Batch.Delete(store.Quarantine, r.key)
		returned := m.used(s).Cut(r.run, func(u *pb.Used) bool {
			if m.tx.Uses(cmdset.ExpiryByEntryTime) {
				m.tx.State.ReissuedTo = max(m.tx.State.ReissuedTo, u.Index)
			}
			return u.Purpose == pb.Purpose_RETURNED
		})
		m.expect(returned && m.unused(s).Add(r.run), s, r.run, "in quarantine, but not returned")
		s.row.Returned -= r.run.Len()
		s.row.Used -= r.run.Len()
		s.row.Unused += r.run.Len()
		s.dirty = true
	}
	m.entry.moved += len(over)
	return more
}

func (m *Machine) spaceByID(id uint32) *space {
	for _, s := range m.spaces {
		if s.row.Id == id {
			return s
		}
	}
	return nil
}

// MaySeal reports whether a sealed lease would leave a key space known to have issued no key.
func MaySeal(row *pb.Keyspace) bool { return spacerow.MaySeal(row) }
