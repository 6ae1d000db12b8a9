package refmodel

import (
	"crypto/hmac"
	"crypto/sha256"
	"maps"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	maxKeyspaces = 1000
	maxName      = 64
	claimStep    = 10_000
	maxClaimed   = 1000
	indexStep    = 5000
)

const keyChars = "-0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz"

// SpaceOf returns the form of the keys that a row describes.
func SpaceOf(row *pb.Keyspace) keyspace.Space {
	return keyspace.Space{
		Alphabet:        row.Alphabet,
		Length:          int(row.Length),
		Prefix:          row.Prefix,
		Check:           row.Check,
		CaseInsensitive: row.CaseInsensitive,
		NoLeadingZero:   row.NoLeadingZero,
	}
}

// CopySettings gives a row the name and the settings of another one.
func CopySettings(row, from *pb.Keyspace) {
	row.Name = from.Name
	row.Alphabet = from.Alphabet
	row.Prefix = from.Prefix
	row.Check = from.Check
	row.CaseInsensitive = from.CaseInsensitive
	row.NoLeadingZero = from.NoLeadingZero
	row.Blocklist = from.Blocklist
	row.Redeemable = from.Redeemable
	row.Standalone = from.Standalone
	row.Grow = from.Grow
	row.RequireReceipt = from.RequireReceipt
	row.WritersNeedReceipt = from.WritersNeedReceipt
	row.Restricted = from.Restricted
	row.Retired = from.Retired
}

func (m *Model) isRetired(name string) bool {
	s := m.Space(name)
	return s != nil && s.Row.Retired
}

// servesLinks reports whether new links can get keys of a key space without naming it.
func (m *Model) servesLinks(name string) bool {
	for _, domain := range m.Domains {
		if name != "" && domain.Keyspace == name {
			return true
		}
	}
	s := m.Space(name)
	return s != nil && s.Row.Name == defaultKeyspace
}

// spaceOf returns the key space row with an id.
func (m *Model) spaceOf(id uint64) *Space {
	for _, s := range m.Spaces {
		if uint64(s.Row.Id) == id {
			return s
		}
	}
	return nil
}

func (m *Model) createKeyspace(op *pb.CreateKeyspace) *pb.Result {
	if m.State.ClusterId == "" {
		return code(pb.Code_INVALID)
	}
	row := m.newKeyspaceRow(op.GetKeyspace())
	if row == nil {
		return code(pb.Code_INVALID_KEYSPACE)
	}
	if all := m.Lengths(row.Name); len(all) > 0 {
		return m.createAgain(all, row, op.Floor)
	}

	if len(m.Spaces) >= maxKeyspaces {
		return code(pb.Code_TOO_MANY_KEYSPACES)
	}
	if slices.ContainsFunc(m.Spaces, func(s *Space) bool { return meet(s.Row, row) }) {
		return code(pb.Code_KEYSPACES_MEET)
	}

	if m.since(3) && len(m.Spaces) > 0 {
		row.PermutationKey = permutationKey(m.Spaces[0], row)
	}
	perm, err := keyspace.NewPermutation(SpaceOf(row), row.PermutationKey)
	if err != nil {
		return code(pb.Code_INVALID_KEYSPACE)
	}

	row.ClaimFrom = claimStart(row)
	s := newSpace(row, perm)
	if m.State.KeyspacesInDoubt && perm.Size() < largeKeyspace {
		row.Suspension = m.suspensionID()
	}
	if m.since(3) && !m.beginAbove(s, op.Floor) {
		return code(pb.Code_INVALID_KEYSPACE)
	}

	m.Spaces = append(m.Spaces, s)
	m.State.NextKeyspace++
	if m.since(13) {
		row.Tally = &pb.Tally{Since: m.State.Clock, Burned: row.Used}
	}

	m.claim(s)
	return &pb.Result{Keyspace: m.told(row), Count: 1}
}

// newKeyspaceRow returns a row with the given settings, or nil if they are invalid.
func (m *Model) newKeyspaceRow(given *pb.Keyspace) *pb.Keyspace {
	name := given.GetName()
	if name == "" || len(name) > maxName || strings.Trim(name, keyChars) != "" {
		return nil
	}

	row := &pb.Keyspace{
		Id:             m.State.NextKeyspace,
		CreatedAt:      m.State.Clock,
		Length:         given.Length,
		PermutationKey: given.PermutationKey,
	}
	CopySettings(row, given)
	row.Retired = false

	words, err := keyspace.CleanBlocklist(SpaceOf(row), given.Blocklist)
	if SpaceOf(row).Validate() != nil || err != nil {
		return nil
	}
	if SpaceOf(row).IsLong() && !m.since(15) {
		return nil
	}
	row.Blocklist = words
	return row
}

// createAgain accepts the creation of a key space that exists with the wanted settings. Since
// command set 7, it raises the floor.
func (m *Model) createAgain(all []*Space, want *pb.Keyspace, floor uint64) *pb.Result {
	last := all[len(all)-1].Row
	if !hasSettings(all[0].Row, last, want) {
		return code(pb.Code_KEYSPACE_EXISTS)
	}

	mark := last.HighWaterMark + last.NextBurned
	for _, s := range all[:len(all)-1] {
		mark += s.Perm.Size()
	}

	if m.since(7) && floor > 0 {
		if !m.raiseFloor(all, floor, mayGrow(last)) {
			return code(pb.Code_INVALID_KEYSPACE)
		}
	} else if floor > mark {
		return code(pb.Code_KEYSPACE_EXISTS)
	}
	return &pb.Result{Keyspace: m.told(last)}
}

// hasSettings reports whether a key space is as wanted. Its first tier has the settings that
// never change, and its last tier the others.
func hasSettings(first, last, want *pb.Keyspace) bool {
	hasKeys := SpaceOf(first) == SpaceOf(want) && slices.Equal(first.Blocklist, want.Blocklist)
	hasKind := first.Redeemable == want.Redeemable && first.Standalone == want.Standalone
	hasGrowth := want.Grow == nil || want.GetGrow() == mayGrow(last)
	isLaxer := want.RequireReceipt && !last.RequireReceipt || want.Restricted && !last.Restricted
	return hasKeys && hasKind && hasGrowth && !isLaxer
}

// beginAbove blocks the keys of a new key space that are below the floor, or that lost entries
// may have issued. It returns false if that would leave none.
func (m *Model) beginAbove(s *Space, floor uint64) bool {
	size := s.Perm.Size()
	leavesNone := func(floor uint64) bool {
		return floor >= size && (!mayGrow(s.Row) || beyondAll(floor, []*Space{s}, m.Spaces))
	}

	lost := m.lost(s.Row)
	if s.Row.Suspension != 0 {
		lost = min(lost, size/2)
	}
	if leavesNone(floor) || lost >= size {
		return false
	}
	if floor > 0 && losses(m.State.Recoveries).Jumps {
		floor = s.aboveJumps(floor)
		if leavesNone(floor) {
			return false
		}
	}

	if m.since(7) {
		s.Row.Floor = min(floor, size)
	}
	m.begin(s, max(floor, lost))
	return true
}

func mayGrow(row *pb.Keyspace) bool {
	return row.GetGrow() || row.Grow == nil && row.Name == defaultKeyspace
}

func (m *Model) growKeyspace(op *pb.GrowKeyspace) *pb.Result {
	s := m.Space(op.Keyspace)
	switch {
	case s == nil:
		return code(pb.Code_KEYSPACE_NOT_FOUND)
	case s.Row.Length != op.FromLength:
		return &pb.Result{Keyspace: m.told(s.Row)}
	case s.Row.HighWaterMark != s.Perm.Size():
		return code(pb.Code_INVALID)
	}

	next, why := nextOf(s, m.Spaces)
	if next == nil {
		return code(why)
	}

	next.Row.Id, next.Row.CreatedAt = m.State.NextKeyspace, m.State.Clock
	m.begin(next, m.pastExcluded(m.excluded, next, 0, s.Row.NextBurned))
	m.State.NextKeyspace++
	m.Spaces = append(m.Spaces, next)
	m.tallyOf(next).Burned += next.Row.Used
	m.claim(next)
	return &pb.Result{Keyspace: m.told(next.Row), Count: 1}
}

// nextOf returns the next tier of a key space, without id and time, or the reason why there
// is none.
func nextOf(s *Space, all []*Space) (*Space, pb.Code) {
	if !mayGrow(s.Row) {
		return nil, pb.Code_KEYSPACE_EXHAUSTED
	}

	mac := hmac.New(sha256.New, s.Row.PermutationKey)
	mac.Write([]byte("one character more"))
	row := &pb.Keyspace{Length: s.Row.Length + 1, PermutationKey: mac.Sum(nil)}
	CopySettings(row, s.Row)

	perm, err := keyspace.NewPermutation(SpaceOf(row), row.PermutationKey)
	if err != nil || SpaceOf(row).IsLong() {
		return nil, pb.Code_INVALID_KEYSPACE
	}

	for _, other := range all {
		if meet(other.Row, row) {
			return nil, pb.Code_KEYSPACES_MEET
		}
	}

	row.ClaimFrom = claimStart(row)
	return newSpace(row, perm), pb.Code_OK
}

func (m *Model) updateKeyspace(op *pb.UpdateKeyspace) *pb.Result {
	if op.GetRetired() && m.servesLinks(op.Keyspace) {
		return code(pb.Code_KEYSPACE_IN_USE)
	}

	s := m.Space(op.Keyspace)
	if s == nil {
		return code(pb.Code_KEYSPACE_NOT_FOUND)
	}

	first := m.Lengths(op.Keyspace)[0].Row
	if op.Resume != 0 && first.Suspension != 0 && op.Resume != first.Suspension {
		return code(pb.Code_KEYSPACE_SUSPENDED)
	}

	var burned uint64
	if op.Floor > 0 && op.ExactFloor {
		burned = m.burnBelow(m.Lengths(op.Keyspace), op.Floor)
	} else if op.Floor > 0 &&
		!m.raiseFloor(m.Lengths(op.Keyspace), op.Floor, op.GetGrow() || op.Grow == nil && mayGrow(s.Row)) {
		return code(pb.Code_INVALID_KEYSPACE)
	}
	if op.Grow != nil {
		s.Row.Grow = op.Grow
	}
	if op.RequireReceipt != nil {
		s.Row.RequireReceipt = *op.RequireReceipt
		s.Row.WritersNeedReceipt = false
	}
	if op.Restricted != nil {
		s.Row.Restricted = *op.Restricted
	}
	if op.Retired != nil {
		s.Row.Retired = *op.Retired
	}
	if op.Resume != 0 {
		first.Suspension = 0
	}
	if op.AcceptLostRedemptions && s.Row.Redeemable {
		c := m.codesOf(s.Row.Name)
		c.RedeemAgain = c.RedeemAgain || c.Suspended && m.since(22)
		c.Suspended, c.unconfirmed = false, between{}
	}
	if op.RedemptionsLost && s.Row.Redeemable {
		c := m.codesOf(s.Row.Name)
		c.Suspended = true
		c.LastTake += lostBatches
	}

	return &pb.Result{Keyspace: m.told(s.Row), Count: burned}
}

// isWellFormed reports whether a text has the form of a key. In a long form, it may have no position.
func (s *Space) isWellFormed(text string) bool { return s.Perm.Fault(text) == "" }

// folded returns the canonical form of a key or a link's ID, under which links are stored.
func (m *Model) folded(id string) string {
	domain, key := splitID(id)
	for _, s := range m.Spaces {
		if s.isWellFormed(key) && s.Row.CaseInsensitive && s.hasLinks() {
			if strings.ToLower(s.Row.Prefix+s.Row.Alphabet) == s.Row.Prefix+s.Row.Alphabet {
				return linkID(domain, strings.ToLower(key))
			}
			return linkID(domain, strings.ToUpper(key))
		}
	}
	return id
}

// LinkOf returns the key of the link that a spelling of a key refers to.
func (m *Model) LinkOf(key string) string {
	if m.Links[key] != nil {
		return key
	}
	return m.folded(key)
}

// patterns returns, for each character of a key, all characters that may be written there.
func patterns(row *pb.Keyspace) []string {
	places := strings.Split(row.Prefix, "")
	for range row.Length {
		places = append(places, row.Alphabet)
	}

	if row.NoLeadingZero {
		places[len(row.Prefix)] = strings.ReplaceAll(row.Alphabet, "0", "")
	}
	if row.Check {
		places = append(places, row.Alphabet)
	}

	if row.CaseInsensitive {
		for i, chars := range places {
			places[i] = strings.ToUpper(chars) + strings.ToLower(chars)
		}
	}
	return places
}

func meet(a, b *pb.Keyspace) bool {
	return !a.Standalone && !b.Standalone && slices.EqualFunc(patterns(a), patterns(b), func(a, b string) bool {
		return strings.ContainsAny(a, b)
	})
}

func claimStart(row *pb.Keyspace) string {
	if row.Prefix == "" || row.CaseInsensitive {
		return "-"
	}
	return row.Prefix
}

// claim searches the next links, and marks those that are keys of the space as used. After the
// last link, it inherits exclusions, and burns the reported keys.
func (m *Model) claim(s *Space) {
	if s.Row.ClaimFrom == "" {
		return
	}

	inheritsFrom, isInheriting := strings.CutPrefix(s.Row.ClaimFrom, inheriting)
	if !isInheriting {
		inheritsFrom = ""
	}
	if s.hasLinks() && !isInheriting {
		m.searchLinks(s)
	} else {
		s.Row.ClaimFrom = ""
	}
	if s.Row.ClaimFrom == "" && m.since(20) {
		m.inherit(s, inheritsFrom)
	}
	if s.Row.ClaimFrom == "" {
		m.burnReported(s)
	}
}

// searchLinks is one step of claim.
func (m *Model) searchLinks(s *Space) {
	ids := m.linksToClaim(s.Row)
	s.Row.ClaimFrom = ""
	m.newRow(s, pb.Purpose_ALIAS)

	var found, aliases, burned uint64
	for i, id := range ids {
		if i == claimStep || found == maxClaimed && m.since(3) {
			s.Row.ClaimFrom = id
			break
		}

		_, key := splitID(id)
		pos, ok := s.Perm.Position(key)
		if !ok {
			continue
		}

		found++
		if m.Links[id].Alias {
			aliases++
			if pos < s.Row.HighWaterMark {
				burned++
			}
		}
		m.claimPosition(s, pos)
	}

	m.coverAliases(s, aliases, burned)
}

// linksToClaim returns the ids of the links that a key space has yet to search, in order.
func (m *Model) linksToClaim(row *pb.Keyspace) (ids []string) {
	for _, id := range slices.Sorted(maps.Keys(m.Links)) {
		domain, _ := splitID(id)
		mayBeKey := row.CaseInsensitive || strings.HasPrefix(id, row.Prefix) || domain != ""
		if id >= row.ClaimFrom && mayBeKey {
			ids = append(ids, id)
		}
	}
	return ids
}

// claimPosition assigns a position to the latest row, unless it is used or excluded.
func (m *Model) claimPosition(s *Space, pos uint64) {
	excluded, _ := m.exclusion(s, pos)
	if s.Used(pos) == nil && !excluded {
		s.set(pos)
		m.tallyOf(s).Aliases++
	}
}

// coverAliases raises the floor of a key space for the aliases that its search has found. aliases is their
// number, and burned is how many of them lay below the burn limit. For each of the latter, it burns one more
// position.
func (m *Model) coverAliases(s *Space, aliases, burned uint64) {
	if !m.since(8) || s.Row.Jump != 0 || s.Row.HighWaterMark == 0 {
		return
	}

	s.Row.FloorAliases = min(s.Row.FloorAliases+aliases, s.Row.Used)
	for range burned {
		m.burnOneMore(s)
	}
}
