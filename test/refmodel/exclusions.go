package refmodel

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"math/big"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

const (
	maxExclude = 10_000
	maxInvalid = 10
	maxPassed  = 100_000 // positions that one lease passes over
)

// excludedKey is a position in one tier (the keys of one length). The key space need not have grown to that
// tier yet.
type excludedKey struct {
	space  string
	length uint32
	pos    uint64
}

// exclusions tells for each excluded key whether it may have been issued before.
type exclusions map[excludedKey]bool

// exclusion reports whether a position is excluded, and whether it may have been issued before
// that.
func (m *Model) exclusion(s *Space, pos uint64) (excluded, issued bool) {
	issued, excluded = m.excluded[excludedKey{s.Row.Name, s.Row.Length, pos}]
	return excluded, issued
}

// isWithheld reports whether a position was excluded before anybody could have it.
func (m *Model) isWithheld(s *Space, pos uint64) bool {
	excluded, issued := m.exclusion(s, pos)
	return excluded && !issued
}

// count returns the number of excluded keys of a tier.
func (x exclusions) count(s *Space) (n uint64) {
	for key := range x {
		if key.space == s.Row.Name && key.length == s.Row.Length {
			n++
		}
	}
	return n
}

func (m *Model) excludeKeys(op *pb.ExcludeKeys) *pb.Result {
	tiers := m.Lengths(op.Keyspace)
	switch {
	case len(tiers) == 0:
		return code(pb.Code_KEYSPACE_NOT_FOUND)
	case len(op.Keys) > maxExclude:
		return code(pb.Code_INVALID)
	case op.Term != m.term:
		return code(pb.Code_NOT_STOPPED)
	}

	for {
		last := tiers[len(tiers)-1]
		if op.InUse || tiers[0].Row.Suspension != 0 {
			last = newSpace(proto.CloneOf(last.Row), last.Perm)
			last.Row.Grow = new(true)
		}

		next, _ := nextOf(last, nil)
		if next == nil {
			break
		}
		tiers = append(tiers, next)
	}

	report, seen := &pb.Excluded{}, map[string]bool{}
	for i, text := range op.Keys {
		s, key := tierOfText(tiers, text)
		if s != nil && op.Reported && !op.DryRun {
			m.noteOverlap(s, key)
		}
		if s != nil && !op.DryRun {
			m.passOn(s, key)
		}

		switch {
		case s == nil:
			report.Invalid++
			if len(report.FirstInvalid) < maxInvalid {
				report.FirstInvalid = append(report.FirstInvalid, uint32(i))
			}
		case seen[key], s.Perm.IsUnnumbered(key), op.InUse && m.isUsedForGood(s, key):
			report.Known++
		case m.since(14) && !op.InUse && m.isUnrevokedCode(s, key):
			m.excludeCode(op, s, key, uint32(i), report)
		case m.excludeKey(op, s, key, report) && !op.InUse:
			report.MaybeIssued = append(report.MaybeIssued, uint32(i))
			if m.isUnrevokedCode(s, key) { // before command set 14
				m.Codes[s.Row.Name].Revoked[key] = true
			}
		}

		seen[key] = true
	}
	return &pb.Result{Excluded: report}
}

// tierOfText returns the tier of which a typed text is a key, and that key. It returns nil
// if there is none.
func tierOfText(tiers []*Space, text string) (*Space, string) {
	for _, s := range tiers {
		if key := s.meant(text); key != "" {
			return s, key
		}
	}
	return nil, ""
}

// isUnrevokedCode reports whether a key is an issued code that is not revoked.
func (m *Model) isUnrevokedCode(s *Space, key string) bool {
	c := m.Codes[s.Row.Name]
	return c != nil && c.Issued[key] != 0 && !c.isRevoked(key)
}

// excludeCode leaves an unrevoked code alone, or excludes and revokes it if op says so.
func (m *Model) excludeCode(op *pb.ExcludeKeys, s *Space, key string, index uint32, report *pb.Excluded) {
	report.MaybeIssued = append(report.MaybeIssued, index)
	if !op.RevokeIssued {
		report.Known++
		report.LeftAlone = append(report.LeftAlone, index)
		return
	}

	m.excludeKey(op, s, key, report)
	report.Revoked = append(report.Revoked, index)
	if !op.DryRun {
		m.Codes[s.Row.Name].Revoked[key] = true
	}
}

// excludeKey counts a key in the report, and reports whether it may have been issued.
func (m *Model) excludeKey(op *pb.ExcludeKeys, s *Space, key string, report *pb.Excluded) (issued bool) {
	pos, _ := s.Perm.Position(key)
	used := s.Used(pos)
	excluded, issued := m.exclusion(s, pos)
	isAlias := used != nil && (used.Purpose == pb.Purpose_ALIAS || pos >= s.Row.HighWaterMark)
	if excluded || isAlias {
		report.Known++
		return issued
	}

	report.Added++
	issued = used != nil && len(s.allowedKeys(pos, pos+1)) > 0
	if !op.DryRun {
		m.excluded[excludedKey{s.Row.Name, s.Row.Length, pos}] = issued
	}
	return issued
}

// inheriting begins the ClaimFrom of a tier that has exclusions left to inherit.
const inheriting = "\x7f"

// inherit excludes the free keys of s that other key spaces have excluded at lengths that they have not reached.
// from is "", or the key space and the position of the first exclusion to read.
func (m *Model) inherit(s *Space, from string) {
	var first excludedKey
	fmt.Sscan(from, &first.space, &first.pos)
	order := func(a, b excludedKey) int { return cmp.Or(cmp.Compare(a.space, b.space), cmp.Compare(a.pos, b.pos)) }

	var keys []excludedKey
	futures := map[excludedKey]*Space{}
	for key := range m.excluded {
		tier := excludedKey{space: key.space, length: key.length}
		if futures[tier] == nil {
			futures[tier] = m.tierOfLength(key.space, key.length)
		}
		if key.length > m.Space(key.space).Row.Length && meet(futures[tier].Row, s.Row) && order(key, first) >= 0 {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, order)

	for i, key := range keys {
		if i == maxExclude {
			s.Row.ClaimFrom = fmt.Sprint(inheriting, key.space, " ", key.pos)
			return
		}

		future := futures[excludedKey{space: key.space, length: key.length}]
		m.excludeIfFree(s, string(future.Perm.AppendKey(nil, key.pos)))
	}
}

// passOn excludes a key of a future tier in the key spaces that already have that key.
func (m *Model) passOn(future *Space, key string) {
	if !m.since(20) || future.Row.Length <= m.Space(future.Row.Name).Row.Length || future.Perm.IsUnnumbered(key) {
		return
	}
	for _, s := range m.Spaces {
		if meet(future.Row, s.Row) {
			m.excludeIfFree(s, key)
		}
	}
}

func (m *Model) excludeIfFree(s *Space, key string) {
	pos, ok := s.Perm.Position(key)
	if isExcluded, _ := m.exclusion(s, pos); ok && !isExcluded && s.Used(pos) == nil {
		m.excluded[excludedKey{s.Row.Name, s.Row.Length, pos}] = false
	}
}

// tierOfLength returns the last tier of a key space, after the key space has grown to at least this length.
func (m *Model) tierOfLength(name string, length uint32) *Space {
	s := m.Space(name)
	for s.Row.Length < length {
		s = newSpace(proto.CloneOf(s.Row), s.Perm)
		s.Row.Grow = new(true)
		s, _ = nextOf(s, nil)
	}
	return s
}

// sifts reports whether leases of a tier pass over some positions.
func (m *Model) sifts(s *Space) bool {
	return m.since(13) && (len(s.Row.Blocklist) > 0 || m.excluded.count(s) > 0)
}

// mayGrant reports whether a position is neither excluded nor has a blocked word.
func (m *Model) mayGrant(s *Space, pos uint64) bool {
	excluded, _ := m.exclusion(s, pos)
	return !excluded && (len(s.Row.Blocklist) == 0 || len(s.allowedKeys(pos, pos+1)) > 0)
}

// keysLeft returns how many free positions may be granted, but at most enough.
func (m *Model) keysLeft(s *Space, enough uint64) (n uint64) {
	for pos := s.first; pos < s.Perm.Size() && n < enough; pos++ {
		if s.Used(pos) == nil && m.mayGrant(s, pos) {
			n++
		}
	}
	return n
}

// takeSifted is Space.take for a tier that sifts. It returns only the positions that may be
// granted.
func (m *Model) takeSifted(s *Space, count uint64) (granted []uint64) {
	row, t := s.Row, m.tallyOf(s)
	var runs [][2]uint64
	pos := max(s.first, row.Cursor)
	for passed := 0; uint64(len(granted)) < count && passed < maxPassed; pos++ {
		pos = s.nextUnused(pos, count-uint64(len(granted)))
		continues := len(runs) > 0 && runs[len(runs)-1][1] == pos
		if !s.Unused(pos) || !continues && len(runs) == maxLeaseRuns {
			break
		}

		s.set(pos)
		if !continues {
			runs = append(runs, [2]uint64{pos, pos})
		}
		runs[len(runs)-1][1]++
		row.LeasedTo = max(row.LeasedTo, pos+1)
		if row.Jump != 0 {
			row.Reached = max(row.Reached, pos+1)
		}

		switch excluded, _ := m.exclusion(s, pos); {
		case excluded:
			t.Excluded++
			passed++
		case !m.mayGrant(s, pos):
			t.Blocked++
			passed++
		default:
			granted = append(granted, pos)
		}
	}

	for _, run := range runs {
		s.unskip(run[0], run[1])
	}
	return granted
}

// nextUnused returns the first unused position from pos on. It generates positions, and starts
// over at the end of the tier. If there is none, it returns the size of the tier.
func (s *Space) nextUnused(pos, missing uint64) uint64 {
	row, size := s.Row, s.Perm.Size()
	for !s.Unused(pos) {
		switch {
		case pos < row.HighWaterMark:
			pos++
		case row.HighWaterMark < size:
			s.generateUpTo(row.HighWaterMark + s.generatable(max(missing, min(10_000_000, size/100))))
		case row.Cursor > 0:
			row.Cursor = 0
			row.Reached = 0
			pos = s.first
		default:
			return size
		}
	}

	return pos
}

// aboveExclusions raises the burn limit mark to make up for excluded keys, which leases pass over. Between
// known and the result lie as many keys that are not excluded as there are positions between known and mark.
// It assumes that the excluded keys of a tier are spread evenly. For example, if half of the keys are
// excluded, known = 100 and mark = 150 give 200.
func aboveExclusions(mark, known, size, excluded uint64) uint64 {
	if excluded == 0 {
		return mark
	}

	scale := func(n, by, per uint64) uint64 {
		product := new(big.Int).Mul(new(big.Int).SetUint64(n), new(big.Int).SetUint64(by))
		return product.Div(product, new(big.Int).SetUint64(per)).Uint64()
	}
	if left := scale(size-known, size-excluded, size); mark-known >= left {
		return size + mark - known - left
	}
	return known + scale(mark-known, size, size-excluded)
}

// pastExcluded returns the end of the shortest run that starts at from, and has as many keys that are
// not excluded as there are positions up to mark.
func (m *Model) pastExcluded(x exclusions, s *Space, from, mark uint64) uint64 {
	var ahead []uint64
	for key := range x {
		if key.space == s.Row.Name && key.length == s.Row.Length && key.pos >= from && m.since(19) {
			ahead = append(ahead, key.pos)
		}
	}

	slices.Sort(ahead)
	for _, pos := range ahead {
		if pos < mark && mark < math.MaxUint64 {
			mark++
		}
	}
	return mark
}

// withBlocked returns a margin with the positions that may have a blocked word.
func (m *Model) withBlocked(g margin, row *pb.Keyspace) uint64 {
	size := SpaceOf(row).Size()
	if len(row.Blocklist) == 0 || g.keys == restoreMargin || !m.since(19) {
		return g.of(size)
	}
	return g.of(size) + min(g.keys, size/g.share)/9
}

// mergeExclusions returns the exclusions of the cluster, and those that only the backup has.
func (m *Model) mergeExclusions(b *backup) exclusions {
	all := maps.Clone(b.excluded)
	maps.Copy(all, m.excluded)
	return all
}

// revokeExcluded revokes every issued code that is excluded.
func (m *Model) revokeExcluded() {
	for _, s := range m.Spaces {
		c := m.Codes[s.Row.Name]
		if c == nil {
			continue
		}
		for key := range c.Issued {
			pos, ok := s.Perm.Position(key)
			if excluded, _ := m.exclusion(s, pos); ok && excluded && !c.isRevoked(key) {
				c.Revoked[key] = true
			}
		}
	}
}

func (l *loader) exclusions() error {
	return each(l.rows, store.ExcludedKeys, nil, func(key, value []byte) error {
		first, pos, err := l.run(key)
		if err != nil {
			return err
		}
		if len(key) != 13 || len(value) != 1 || first != l.Lengths(first.Row.Name)[0] {
			return fmt.Errorf("a malformed row of key space %d", binary.BigEndian.Uint32(key))
		}
		l.excluded[excludedKey{first.Row.Name, first.Row.Length + uint32(key[4]), pos}] = value[0] == 2
		return nil
	})
}

// told returns the row of a key space as a result has it.
func (m *Model) told(row *pb.Keyspace) *pb.Keyspace {
	m.countExclusions()
	row = proto.CloneOf(row)
	row.PermutationKey = nil
	return row
}
