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
	defaultKeyspace          = "default"
	quarantine               = 25 * hour
	maxMoved                 = 100_000_000 // positions moved by one Lease or Generate
	maxGenerateRuns          = 1024
	maxLeaseRuns             = 1024
	maxQuarantineRows        = 512 // per entry
	quarantineRowsBeforeSet3 = 64  // per command, before command set 3
	maxLate                  = 8192
)

// Space is one tier of a key space: all its keys of one length. A position below the high-water mark is
// either used or unused. Above it, only claimed aliases are used.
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

// Space returns the last tier of a key space; "" is the default one.
func (m *Model) Space(name string) *Space {
	all := m.Lengths(name)
	if len(all) == 0 {
		return nil
	}
	return all[len(all)-1]
}

// Lengths returns all tiers of a key space in order.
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

// spaceOfKey returns the tier to which the key can belong, or the last one if there is none.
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
		m.toMove = quarantineRowsBeforeSet3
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
	if why := m.whyNoKeys(op.Keyspace); why != pb.Code_OK {
		return code(why)
	}
	for _, tier := range all {
		m.endQuarantine(tier)
	}

	count := min(op.Count, maxMoved)
	s, refused := m.tierToLease(all, count, op.Direct || op.LastLength)
	if refused != nil {
		return refused
	}

	m.sample(s)
	if !op.Sealed {
		s.unseal()
	} else if s.Row.Seal == pb.Keyspace_NO_SEAL && s.Row.Used == 0 {
		s.Row.Seal = pb.Keyspace_SEALED
	}
	s.jump(op.Jump, m.term, m.State.Version)

	lease := m.newLease(s, op)
	granted := m.takePositions(s, count)
	r := &pb.Result{Grants: grantsOf(lease, granted), Count: uint64(len(granted))}
	if s != all[0] {
		for _, g := range r.Grants {
			g.Space = s.Row.Id
		}
	}

	all[0].handedOut(m.term, op.HandedOut)
	if !op.Direct {
		all[0].Row.Buffered += r.Count
	}
	return r
}

// tierToLease returns the shortest tier that has count unused keys, or a refusal.
func (m *Model) tierToLease(all []*Space, count uint64, onlyLast bool) (*Space, *pb.Result) {
	last := all[len(all)-1]
	if onlyLast && m.sifts(last) {
		if left := m.keysLeft(last, count); left < count {
			return nil, &pb.Result{
				Code:  pb.Code_NOT_ENOUGH_UNUSED,
				Count: last.Perm.Size() - last.Row.Used - left,
			}
		}
	}

	if onlyLast {
		all = []*Space{last}
	}
	at := slices.IndexFunc(all, func(s *Space) bool { return count <= s.Row.Unused })
	if count == 0 || at < 0 || all[at].Row.ClaimFrom != "" {
		return nil, code(pb.Code_NOT_ENOUGH_UNUSED)
	}
	return all[at], nil
}

// newLease adds the row of used_keys for a lease, and returns the number of the lease.
func (m *Model) newLease(s *Space, op *pb.Lease) uint64 {
	used := m.newRow(s, pb.Purpose_LEASE)
	used.Lease = m.State.NextLease
	used.Direct = op.Direct
	if op.Direct {
		used.Owner = op.Owner
	}

	m.State.NextLease++
	return used.Lease
}

// takePositions assigns up to count unused positions to the latest row, and returns them.
func (m *Model) takePositions(s *Space, count uint64) []uint64 {
	if m.sifts(s) {
		return slices.Sorted(slices.Values(m.takeSifted(s, count)))
	}
	return s.take(count)
}

// grantsOf returns a grant for each run of consecutive positions.
func grantsOf(lease uint64, positions []uint64) (grants []*pb.Grant) {
	for _, pos := range positions {
		if n := len(grants); n > 0 && grants[n-1].From+grants[n-1].Count == pos {
			grants[n-1].Count++
		} else {
			grants = append(grants, &pb.Grant{Lease: lease, From: pos, Count: 1})
		}
	}
	return grants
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
	first := all[0]
	if op.Unseal {
		first.Row.Seal = pb.Keyspace_UNSEALED
	}
	if op.Term != 0 && m.since(3) {
		return m.releaseLate(first, op)
	}

	m.sample(first)
	r := m.freeGrants(first, op.Grants, math.MaxUint64, func(s *Space, pos, lease uint64) bool {
		return s.isBuffered(pos, lease, m.term)
	})

	first.handedOut(m.term, op.HandedOut)
	first.Row.Buffered -= min(first.Row.Buffered, r.Count)
	return r
}

// releaseLate regains keys from the buffer of an earlier term, which count as lost.
func (m *Model) releaseLate(first *Space, op *pb.Release) *pb.Result {
	if op.Term >= m.term {
		return code(pb.Code_INVALID)
	}

	r := m.freeGrants(first, op.Grants, maxLate, func(s *Space, pos, lease uint64) bool {
		return s.isBuffered(pos, lease, op.Term) && m.mayRegain(s, pos)
	})
	first.handedOut(m.term, 0)

	row := first.Row
	lost := row.Lost - min(row.Lost, r.Count)
	if r.Count > 0 {
		lost -= min(lost, op.HandedOut)
	}
	row.Regained += row.Lost - lost
	row.Lost = lost
	return r
}

// isBuffered reports whether a lease has given the position to the buffer of a term.
func (s *Space) isBuffered(pos, lease, term uint64) bool {
	u := s.Used(pos)
	return u != nil && u.Purpose == pb.Purpose_LEASE && u.Lease == lease && u.Term == term && !u.Direct
}

// mayRegain reports whether a leased key has had no link, and no recovery came after its lease.
func (m *Model) mayRegain(s *Space, pos uint64) bool {
	if !s.Row.Standalone && m.hadLink(string(s.Perm.AppendKey(nil, pos))) {
		return false
	}
	return !slices.ContainsFunc(m.State.Recoveries, func(r *pb.Recovery) bool {
		return r.Index >= s.Used(pos).Index
	})
}

// mayFree reports whether a release may free a position that it names under a lease.
type mayFree func(s *Space, pos, lease uint64) bool

// freeGrants frees each grant as a whole or not at all, and looks at no more than limit positions.
func (m *Model) freeGrants(first *Space, grants []*pb.Grant, limit uint64, may mayFree) *pb.Result {
	r := &pb.Result{}
	for _, g := range grants {
		s := first
		if g.Space != 0 {
			s = m.spaceOf(uint64(g.Space))
		}
		if s == nil || s.Row.Name != first.Row.Name {
			continue
		}

		to := g.From + g.Count
		if to <= g.From || to > s.Perm.Size() || g.Count > limit {
			continue
		}
		limit -= g.Count

		if m.freeGrant(s, g, may) {
			r.Grants = append(r.Grants, g)
			r.Count += g.Count
		}
	}
	return r
}

// freeGrant reports whether it has made the positions of a grant unused.
func (m *Model) freeGrant(s *Space, g *pb.Grant, may mayFree) bool {
	if g.From < s.Row.Floor {
		return false
	}
	for i := range g.Count {
		if !may(s, g.From+i, g.Lease) {
			return false
		}
	}

	for i := range g.Count {
		s.put(g.From+i, 0)
	}
	for _, pos := range m.reportedAmong(s, g.From, g.From+g.Count) {
		m.burnPosition(s, pos)
	}
	if m.since(8) && s.Row.Cursor <= g.From && g.From < s.Row.Reached {
		s.Row.Reached = g.From
	}
	return true
}

func (m *Model) returnKeys(op *pb.ReturnKeys) *pb.Result {
	id, grants, ok := m.openReceiptOf(op.As, op.Receipt, m.State.ReceiptSecret)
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

	count := uint64(len(positions))
	s.Row.Returned += count
	for pos := range positions {
		if len(m.reportedAmong(s, pos, pos+1)) > 0 {
			s.leaveQuarantine(pos)
			m.burnPosition(s, pos)
		}
	}

	if m.State.Version >= 3 {
		m.endQuarantine(s)
	}
	return &pb.Result{Count: count}
}

func grantedTo(grants []*pb.Grant, pos uint64, u *pb.Used) bool {
	return u != nil && u.Purpose == pb.Purpose_LEASE && slices.ContainsFunc(grants, func(g *pb.Grant) bool {
		return g.Lease == u.Lease && g.From <= pos && pos < g.From+g.Count
	})
}

// openReceiptOf decodes a receipt that belongs to owner or to nobody.
func (m *Model) openReceiptOf(owner string, signed, secret []byte) (space uint64, grants []*pb.Grant, ok bool) {
	space, grants, tag, ok := m.openReceipt(2, signed, secret)
	if ok {
		sum := sha256.Sum256([]byte(owner))
		return space, grants, owner != "" && tag == string(sum[:8])
	}
	space, grants, _, ok = m.openReceipt(1, signed, append(append(slices.Clone(secret), 0), owner...))
	if !ok || owner == "" {
		space, grants, _, ok = m.openReceipt(1, signed, secret)
	}
	return space, grants, ok
}

// openReceipt verifies and decodes a receipt. Its parts are, in order:
//
//   - the version of the receipt's format;
//   - sixteen bytes of an HMAC-SHA-256 over the version and all following parts;
//   - in version 2 only, eight bytes of the SHA-256 of the owner;
//   - the id of the key space, and then lease, from and count of each grant.
//
// Versions 5 and 6 are 1 and 2 with eight bytes of an HMAC under the link secret, and eight of an HMAC of that HMAC.
func (m *Model) openReceipt(version byte, signed, secret []byte) (space uint64, grants []*pb.Grant, tag string, ok bool) {
	if len(signed) < 18 || signed[0] != version && signed[0] != version+4 || len(secret) == 0 {
		return 0, nil, "", false
	}

	want := hmacOf(secret, signed[:1], signed[17:])[:16]
	if signed[0] != version {
		first := hmacOf(linkSecret(secret), signed[:1], signed[17:])
		want = slices.Concat(first[:8], hmacOf(secret, first)[:8])
	}
	if !hmac.Equal(want, signed[1:17]) {
		return 0, nil, "", false
	}
	return decodeReceipt(signed)
}

func hmacOf(secret []byte, parts ...[]byte) []byte {
	mac := hmac.New(sha256.New, secret)
	mac.Write(slices.Concat(parts...))
	return mac.Sum(nil)
}

func linkSecret(secret []byte) []byte { return hmacOf(secret, []byte("for links")) }

// decodeReceipt decodes a receipt whose signature is valid.
func decodeReceipt(signed []byte) (space uint64, grants []*pb.Grant, tag string, ok bool) {
	rest := signed[17:]
	if signed[0] == 2 || signed[0] == 6 {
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
