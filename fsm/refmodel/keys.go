package refmodel

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	defaultKeyspace   = "default"
	quarantine        = 25 * hour
	maxMoved          = 100_000_000 // positions moved by one Lease or Generate
	maxGenerateRuns   = 1024
	maxLeaseRuns      = 1024
	maxQuarantineRows = 512 // per entry
	oldQuarantineRows = 64  // per command, before version 3
	maxLate           = 8192
)

// Space is one length of a key space. A position below the high-water mark is either used or
// unused. Above it, only claimed aliases are used.
type Space struct {
	Row  *pb.Keyspace
	Perm *keyspace.Permutation

	rowOf    slots // index in rows by position; 0 if the position is not used
	rows     []*pb.Used
	first    uint64        // no position below this one is unused
	skipped  []uint64      // positions that jumps have passed and that were never leased, in ascending order
	held     []heldRun     // in ascending order
	returned []returnedRun // in the order in which their quarantine ends
}

type returnedRun struct {
	until    int64
	from, to uint64
}

func (a returnedRun) compare(b returnedRun) int {
	return cmp.Or(cmp.Compare(a.until, b.until), cmp.Compare(a.from, b.from))
}

func newSpace(row *pb.Keyspace, perm *keyspace.Permutation) *Space {
	return &Space{Row: row, Perm: perm, rowOf: slots{far: map[uint64]uint32{}}, rows: []*pb.Used{nil}}
}

// Used returns the row of a used position, without the end of its run, or nil if the position
// is not used.
func (s *Space) Used(pos uint64) *pb.Used { return s.rows[s.rowOf.get(pos)] }

func (s *Space) usedBelow(mark uint64) uint64 { return s.rowOf.count(0, mark) }

// Unused reports whether the position is generated and not used.
func (s *Space) Unused(pos uint64) bool { return pos < s.Row.HighWaterMark && s.rowOf.get(pos) == 0 }

// hasLinks reports whether the keys can become links. Aliases ignore all other key spaces.
func (s *Space) hasLinks() bool { return !s.Row.Redeemable && !s.Row.Standalone }

// Space returns the last length of a key space; "" is the default one.
func (m *Model) Space(name string) *Space {
	all := m.Lengths(name)
	if len(all) == 0 {
		return nil
	}
	return all[len(all)-1]
}

// Lengths returns all lengths of a key space in order.
func (m *Model) Lengths(name string) (all []*Space) {
	if name == "" {
		name = defaultKeyspace
	}
	for _, s := range m.Spaces {
		if s.Row.Name == name {
			all = append(all, s)
		}
	}
	return all
}

// spaceOfKey returns the length to which the key can belong, or the last one if there is none.
func (m *Model) spaceOfKey(name, key string) *Space {
	for _, s := range m.Lengths(name) {
		if len(patterns(s.Row)) == len(key) {
			return s
		}
	}
	return m.Space(name)
}

// newRow adds a row of used_keys that is created by the current entry. Later calls of
// set assign positions to it.
func (m *Model) newRow(s *Space, p pb.Purpose) *pb.Used {
	row := &pb.Used{Purpose: p, Node: m.node, Term: m.term, Index: m.index, Time: m.State.Clock}
	s.rows = append(s.rows, row)
	return row
}

// set assigns the position to the latest row.
func (s *Space) set(pos uint64) { s.put(pos, uint32(len(s.rows)-1)) }

// setUnused assigns all unused positions below mark to the latest row. They must have been
// generated.
func (s *Space) setUnused(mark uint64) {
	s.rowOf.grow(mark)
	n := s.rowOf.fill(0, mark, uint32(len(s.rows)-1))
	s.Row.Used, s.Row.Unused = s.Row.Used+n, s.Row.Unused-n
}

func (s *Space) put(pos uint64, row uint32) {
	if was := s.Used(pos); was == nil && row != 0 {
		s.Row.Used++
		if pos < s.Row.HighWaterMark {
			s.Row.Unused--
		}
	} else if was != nil && row == 0 {
		s.Row.Used--
		s.Row.Unused++ // only issued keys are freed, so the position has been generated
		s.first = min(s.first, pos)
	}
	s.rowOf.set(pos, row)
}

// endQuarantine reports whether it leaves runs whose quarantine is over.
func (m *Model) endQuarantine(s *Space) bool {
	if m.State.Version < 3 {
		m.toMove = oldQuarantineRows
	}

	for ; len(s.returned) > 0 && s.returned[0].until <= m.State.Clock; m.toMove-- {
		if m.toMove == 0 {
			return true
		}
		run := s.returned[0]
		if m.since(7) {
			m.State.ReissuedTo = max(m.State.ReissuedTo, s.Used(run.from).Index)
		}
		for pos := run.from; pos < run.to; pos++ {
			s.put(pos, 0)
		}
		s.Row.Returned -= run.to - run.from
		s.returned = s.returned[1:]
	}

	return false
}

func (m *Model) generate(op *pb.Generate) *pb.Result {
	s := m.Space(op.Keyspace)
	if s == nil {
		return code(pb.Code_KEYSPACE_NOT_FOUND)
	}

	more := m.endQuarantine(s)
	m.claim(s)
	if s.Row.ClaimFrom != "" {
		return code(pb.Code_OK)
	}

	ahead := s.Perm.Size() - s.Row.HighWaterMark
	if ahead == 0 && more && m.State.Version >= 3 {
		return code(pb.Code_OK)
	}
	if ahead == 0 {
		return code(pb.Code_KEYSPACE_EXHAUSTED)
	}

	count := s.generatable(op.Count)
	to := s.Row.HighWaterMark + count
	r := &pb.Result{Count: count - s.rowOf.count(s.Row.HighWaterMark, to)} // without the claimed ones
	s.Row.HighWaterMark = to
	s.Row.Unused += r.Count
	return r
}

// generatable returns count, or fewer at the limits of one command.
func (s *Space) generatable(count uint64) uint64 {
	ahead, claimed := s.Perm.Size()-s.Row.HighWaterMark, s.Row.Unused+s.Row.Used-s.Row.HighWaterMark
	spacing := min(ahead/(claimed+1)+1, maxMoved)
	return min(count, ahead, maxMoved, maxGenerateRuns*spacing)
}

func (m *Model) lease(op *pb.Lease) *pb.Result {
	all := m.Lengths(op.Keyspace)
	if len(all) == 0 {
		return code(pb.Code_KEYSPACE_NOT_FOUND)
	}

	count := min(op.Count, maxMoved)
	var s *Space
	for i, length := range all {
		m.endQuarantine(length)
		may := i == len(all)-1 || !op.Direct && !op.LastLength
		if s == nil && may && count <= length.Row.Unused {
			s = length
		}
	}

	if last := all[len(all)-1]; (op.Direct || op.LastLength) && m.sifts(last) {
		if left := m.keysLeft(last, count); left < count {
			return &pb.Result{Code: pb.Code_NOT_ENOUGH_UNUSED, Count: last.Perm.Size() - last.Row.Used - left}
		}
	}

	if count == 0 || s == nil || s.Row.ClaimFrom != "" {
		return code(pb.Code_NOT_ENOUGH_UNUSED)
	}

	m.sample(s)
	if !op.Sealed {
		s.unseal()
	} else if s.Row.Seal == pb.Keyspace_NO_SEAL && s.Row.Used == 0 {
		s.Row.Seal = pb.Keyspace_SEALED
	}

	s.jump(op.Jump, m.term, m.State.Version)
	used := m.newRow(s, pb.Purpose_LEASE)
	used.Lease, used.Direct = m.State.NextLease, op.Direct
	if op.Direct {
		used.Owner = op.Owner
	}

	m.State.NextLease++
	r := &pb.Result{}
	var granted []uint64
	if m.sifts(s) {
		granted = slices.Sorted(slices.Values(m.takeSifted(s, count)))
	} else {
		granted = s.take(count)
	}

	for _, pos := range granted {
		if n := len(r.Grants); n > 0 && r.Grants[n-1].From+r.Grants[n-1].Count == pos {
			r.Grants[n-1].Count++
		} else {
			g := &pb.Grant{Lease: used.Lease, From: pos, Count: 1}
			if s != all[0] {
				g.Space = s.Row.Id
			}
			r.Grants = append(r.Grants, g)
		}
		r.Count++
	}

	all[0].handedOut(m.term, op.HandedOut)
	if !op.Direct {
		all[0].Row.Buffered += r.Count
	}
	return r
}

// unseal records that keys may have been issued.
func (s *Space) unseal() {
	if s.Row.Seal == pb.Keyspace_SEALED {
		s.Row.Seal = pb.Keyspace_UNSEALED
	}
}

// handedOut removes n keys from the buffer of this term. The keys in the buffer of another term
// are lost.
func (s *Space) handedOut(term, n uint64) {
	t := cmp.Or(s.Row.Tally, &pb.Tally{})
	if term != s.Row.BufferTerm {
		s.Row.Lost += s.Row.Buffered
		s.Row.BufferTerm = term
		s.Row.Buffered = 0
		t.HandedOut = 0
	}
	t.HandedOut += n
	s.Row.Buffered -= min(n, s.Row.Buffered)
}

func (m *Model) release(op *pb.Release) *pb.Result {
	all := m.Lengths(op.Keyspace)
	if len(all) == 0 {
		return code(pb.Code_KEYSPACE_NOT_FOUND)
	}
	if op.Unseal {
		all[0].Row.Seal = pb.Keyspace_UNSEALED
	}

	r, term, limit := &pb.Result{}, m.term, uint64(math.MaxUint64)
	late := op.Term != 0 && m.since(3)
	if late && op.Term >= m.term {
		return code(pb.Code_INVALID)
	}

	if late {
		term, limit = op.Term, maxLate
	} else {
		m.sample(all[0])
	}

	for _, g := range op.Grants {
		s := all[0]
		if g.Space != 0 {
			if s = m.spaceOf(uint64(g.Space)); s == nil || s.Row.Name != all[0].Row.Name {
				continue
			}
		}

		to := g.From + g.Count
		mine := to > g.From && to <= s.Perm.Size() && g.Count <= limit
		if mine {
			limit -= g.Count
		}

		mine = mine && g.From >= s.Row.Floor
		for pos := g.From; mine && pos < to; pos++ {
			u := s.Used(pos)
			mine = u != nil && u.Purpose == pb.Purpose_LEASE && u.Lease == g.Lease && u.Term == term && !u.Direct
			if mine && late {
				mine = (s.Row.Standalone || !m.hadLink(string(s.Perm.AppendKey(nil, pos)))) &&
					!slices.ContainsFunc(m.State.Recoveries, func(r *pb.Recovery) bool { return r.Index >= u.Index })
			}
		}

		if mine {
			for pos := g.From; pos < to; pos++ {
				s.put(pos, 0)
			}
			if m.since(8) && s.Row.Cursor <= g.From && g.From < s.Row.Reached {
				s.Row.Reached = g.From
			}
			r.Grants = append(r.Grants, g)
			r.Count += g.Count
		}
	}

	row := all[0].Row
	if late {
		all[0].handedOut(m.term, 0)
		lost := row.Lost - min(row.Lost, r.Count)
		if r.Count > 0 {
			lost -= min(lost, op.HandedOut)
		}
		row.Lost, row.Regained = lost, row.Regained+row.Lost-lost
		return r
	}

	all[0].handedOut(m.term, op.HandedOut)
	row.Buffered -= min(row.Buffered, r.Count)
	return r
}

func (m *Model) returnKeys(op *pb.ReturnKeys) *pb.Result {
	id, grants, ok := m.openReceiptOf(op.As, op.Receipt)
	s := m.spaceOf(id)
	if !ok || s == nil {
		return code(pb.Code_INVALID_RECEIPT)
	}
	if s.Row.Redeemable {
		return code(pb.Code_NOT_RETURNABLE)
	}

	positions := map[uint64]bool{}
	for _, key := range op.Keys {
		pos, ok := s.Perm.Position(key)
		may := ok &&
			pos >= s.Row.Floor &&
			(s.Row.Standalone || !m.hadLink(m.folded(key))) &&
			grantedTo(grants, pos, s.Used(pos))
		if may && m.since(6) {
			may = !slices.ContainsFunc(m.State.Recoveries, func(r *pb.Recovery) bool {
				return r.Index >= s.Used(pos).Index
			})
		}

		if !may && op.Partly {
			continue
		}
		if !may || positions[pos] {
			return code(pb.Code_NOT_RETURNABLE)
		}
		positions[pos] = true
	}

	m.newRow(s, pb.Purpose_RETURNED)
	for pos := range positions {
		s.set(pos)
		if to := pos + 1; !positions[pos-1] { // the start of a run
			for positions[to] {
				to++
			}
			s.returned = insert(s.returned, returnedRun{m.State.Clock + quarantine, pos, to}, returnedRun.compare)
			m.toMove++
		}
	}

	s.Row.Returned += uint64(len(positions))
	if m.State.Version >= 3 {
		m.endQuarantine(s)
	}
	return &pb.Result{Count: uint64(len(positions))}
}

func grantedTo(grants []*pb.Grant, pos uint64, u *pb.Used) bool {
	return u != nil && u.Purpose == pb.Purpose_LEASE && slices.ContainsFunc(grants, func(g *pb.Grant) bool {
		return g.Lease == u.Lease && g.From <= pos && pos < g.From+g.Count
	})
}

// openReceiptOf decodes a receipt that belongs to owner or to nobody.
func (m *Model) openReceiptOf(owner string, sealed []byte) (space uint64, grants []*pb.Grant, ok bool) {
	space, grants, tag, ok := m.openReceipt(2, sealed, m.State.ReceiptSecret)
	if ok {
		sum := sha256.Sum256([]byte(owner))
		return space, grants, owner != "" && tag == string(sum[:8])
	}
	space, grants, _, ok = m.openReceipt(1, sealed, append(append(slices.Clone(m.State.ReceiptSecret), 0), owner...))
	if !ok || owner == "" {
		space, grants, _, ok = m.openReceipt(1, sealed, m.State.ReceiptSecret)
	}
	return space, grants, ok
}

// openReceipt decodes a receipt: the version, sixteen bytes of an HMAC-SHA-256 over the version
// and the rest, in version 2 eight bytes of the SHA-256 of the owner, and the rest: the id of
// the key space, then lease, from and count of each grant.
func (m *Model) openReceipt(version byte, sealed, secret []byte) (space uint64, grants []*pb.Grant, tag string, ok bool) {
	if len(sealed) < 18 || sealed[0] != version || m.State.ClusterId == "" {
		return 0, nil, "", false
	}

	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte{version})
	mac.Write(sealed[17:])
	if !hmac.Equal(mac.Sum(nil)[:16], sealed[1:17]) {
		return 0, nil, "", false
	}

	rest := sealed[17:]
	if version == 2 {
		tag, rest = string(rest[:8]), rest[8:]
	}

	var numbers []uint64
	for len(rest) > 0 {
		n, size := binary.Uvarint(rest)
		if size <= 0 {
			return 0, nil, "", false
		}
		numbers, rest = append(numbers, n), rest[size:]
	}

	if len(numbers)%3 != 1 {
		return 0, nil, "", false
	}

	for i := 1; i < len(numbers); i += 3 {
		grants = append(grants, &pb.Grant{Lease: numbers[i], From: numbers[i+1], Count: numbers[i+2]})
	}
	return numbers[0], grants, tag, true
}
