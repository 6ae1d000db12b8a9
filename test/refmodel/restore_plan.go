package refmodel

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// restorePlan is the state after a restore. Making the plan does not change the model, because
// the restore may still be refused.
type restorePlan struct {
	m  *Model
	op *pb.RestoreBackup
	b  *backup

	adopts bool // the backup's key spaces replace those of the cluster
	ahead  bool // the backup has entries that this log lacks
	merges bool // both sides have continued the same key spaces; this implies ahead

	disaster  bool
	suspended map[string]bool

	margin margin   // what is burned above the known keys
	spaces []*Space // all tiers before they are burned; the list grows with the key spaces
	nextID uint32

	burnt []*Space
	links map[string]*pb.Link
	told  *pb.Restored
}

// restoredTier is one tier of a key space (its keys of one length) on both sides of a restore.
type restoredTier struct {
	ours, theirs *Space // the same if the tier is taken from the backup
	autoFloor    bool

	known   uint64 // the higher of the two sides' high-water marks
	reached uint64 // no side can have issued a key from this position on
	mark    uint64 // the positions below it are burned
	keep    uint64 // except for this many free ones

	// In a merge, the other side was at these positions of this tier and of the next one.
	theirMark, theirNext uint64
}

// planRestore returns nil if the restore is refused.
func (m *Model) planRestore(op *pb.RestoreBackup, b *backup) *restorePlan {
	p := &restorePlan{m: m, op: op, b: b}
	p.chooseSpaces()
	p.disaster = op.Disasters && (p.lostLog() || op.AutoFloor || op.Floor != 0 || len(op.Floors) > 0)
	if p.disaster {
		p.op = proto.CloneOf(op)
		p.op.AutoFloor = true
		p.suspended = toSuspend(p.spaces)
	}
	if !p.isAllowed() {
		return nil
	}

	p.nextID = max(m.State.NextKeyspace, b.header.NextKeyspace)
	p.told = &pb.Restored{
		Adopted:  p.adopts || b.header.ClusterId != m.State.ClusterId,
		Links:    b.header.Links,
		Disaster: p.disaster,
	}

	for i := 0; i < len(p.spaces); i++ {
		l := p.tierAt(i)
		if p.isLast(l.ours) && !p.raiseBurnLimit(l) {
			return nil
		}
		p.burn(l)
	}

	p.links, p.told.LinksLost = m.mergeLinks(b)
	for key, link := range m.Links {
		if m.since(22) && link.DeletedAt != 0 && p.links[key].DeletedAt == 0 {
			p.told.LinksUndeleted++
		}
	}
	return p
}

// chooseSpaces finds out how the backup is related to the cluster. That decides whose key
// spaces remain, and how wide the margin is.
func (p *restorePlan) chooseSpaces() {
	m, b := p.m, p.b
	p.spaces = slices.Clone(m.Spaces)

	switch {
	case m.hasSpaces(b):
		p.ahead = m.isAhead(b.header)
	case m.since(13) && !m.pristine() && m.continues(b):
		p.merges = true
		p.ahead = true
		for _, s := range b.Spaces[min(len(m.Spaces), len(b.Spaces)):] {
			s.Row.ClaimFrom = claimStart(s.Row)
			p.spaces = append(p.spaces, s)
		}
	default:
		p.adopts = true
		p.spaces = slices.Clone(b.Spaces)
	}

	switch {
	case p.adopts:
		p.margin = margin{adoptMargin, widened(p.op.Grow), p.op.Jumps}
	case p.ahead:
		p.margin = margin{adoptMargin, widened(true), p.op.Jumps}
	default:
		p.margin = margin{restoreMargin, marginShare, false}
	}
}

// lostLog reports whether keys may have been issued in entries that neither side has.
func (p *restorePlan) lostLog() bool { return p.adopts || p.ahead }

func (p *restorePlan) isAllowed() bool {
	if p.lostLog() && !eachHasFloor(p.b.Spaces, p.op) {
		return false
	}
	if p.adopts && !p.m.pristine() {
		return false
	}

	for _, f := range p.op.Floors {
		if !slices.ContainsFunc(p.spaces, func(s *Space) bool { return s.Row.Name == f.Keyspace }) {
			return false
		}
	}
	return true
}

// isLast reports whether s is the last tier of its key space so far.
func (p *restorePlan) isLast(s *Space) bool {
	return (&Model{Spaces: p.spaces}).Space(s.Row.Name) == s
}

// tierAt combines what the two sides know about p.spaces[i].
func (p *restorePlan) tierAt(i int) *restoredTier {
	s := p.spaces[i]
	l := &restoredTier{autoFloor: p.disaster || p.op.AutoFloor && !named(s, p.op.Floors)}
	if p.merges {
		l.theirMark, l.theirNext = p.b.reached(s, p.spaces)
	}

	theirs := p.b.spaceOf(uint64(s.Row.Id))
	if theirs == nil {
		theirs = newSpace(&pb.Keyspace{ClaimFrom: "all"}, s.Perm)
	}

	// The restore may still be refused, so the plan works on a copy of the model's row.
	if !p.adopts && s != theirs {
		s = new(*s)
		s.Row = proto.CloneOf(s.Row)
		s.Row.NextBurned = max(s.Row.NextBurned, theirs.Row.NextBurned)
		p.spaces[i] = s
	}
	s.Row.FloorAliases = max(s.Row.FloorAliases, theirs.Row.FloorAliases, p.m.aliasesAhead(theirs.Row))

	l.known = max(s.Row.HighWaterMark, theirs.Row.HighWaterMark)
	if p.merges && s == theirs && p.m.Space(s.Row.Name) != nil {
		previous := (&Model{Spaces: p.spaces[:i]}).Space(s.Row.Name)
		l.known = max(l.known, s.inherit(previous))
	}

	l.ours = s
	l.theirs = theirs
	l.reached = s.Perm.Size()
	l.mark = l.known
	return l
}

// raiseBurnLimit moves the burn limit of a last tier above the margin and the floor, which may reach into
// the next tier. It returns false if the floor is refused.
func (p *restorePlan) raiseBurnLimit(l *restoredTier) bool {
	s, size := l.ours, l.ours.Perm.Size()
	tiers := (&Model{Spaces: p.spaces}).Lengths(s.Row.Name)
	above := p.margin
	if l.autoFloor {
		above = margin{autoMargin, widened(true), p.op.Jumps}
	}

	l.reached = p.reach(l, tiers, above)
	if p.suspended[s.Row.Name] {
		p.keepHalf(l, tiers)
	}
	mark := max(l.reached, l.known)
	grown, _ := nextOf(s, p.spaces)
	grows := mark >= size && l.keep == 0 && p.op.Grow && grown != nil
	if !p.floorFits(s, tiers, grows) {
		return false
	}

	switch {
	case l.keep > 0:
	case grows:
		grown.Row.Id = p.nextID
		grown.Row.CreatedAt = p.m.State.Clock
		p.m.begin(grown, p.m.pastExcluded(p.m.mergeExclusions(p.b), grown, 0, s.Row.NextBurned))
		p.nextID++
		p.spaces = append(p.spaces, grown)
	case p.merges:
		own := s.Row.NextBurned
		s.Row.NextBurned = l.theirNext
		s.burnNext(l.reached, above)
		s.Row.NextBurned = max(s.Row.NextBurned, own)
	case p.m.since(3):
		s.burnNext(mark, above)
	}

	l.mark = min(mark, size)
	return true
}

// keepHalf lowers l.reached for the last tier of a suspended key space.
func (p *restorePlan) keepHalf(l *restoredTier, tiers []*Space) {
	ours, theirs := l.ours.Row, l.theirs.Row
	keep := half(ours)
	if theirs.Name != "" {
		keep = min(keep, half(theirs))
	} else if p.m.spaceOf(uint64(ours.Id)) == nil || p.adopts { // the restore has added the tier
		keep = half(&pb.Keyspace{Alphabet: ours.Alphabet, Length: ours.Length, NoLeadingZero: ours.NoLeadingZero})
	}

	aliases := minus(max(ours.Unused+ours.Used, theirs.Unused+theirs.Used), l.known)
	atFloor := min(p.floor(l.ours), 1) * p.reach(l, tiers, margin{share: 1})
	l.reached, l.keep = keepHalf(l.ours.Perm.Size(), l.known, aliases, keep, l.reached, atFloor)
}

// reach returns how far lost entries may have got in a last tier. That can be beyond its end.
func (p *restorePlan) reach(l *restoredTier, tiers []*Space, above margin) uint64 {
	m, s, theirs := p.m, l.ours, l.theirs
	from, withAliases := l.known, l.known
	switch {
	case p.merges:
		from = l.theirMark
		withAliases = from + m.aliasesAhead(theirs.Row)
	case p.lostLog() || l.autoFloor:
		withAliases = max(
			s.Row.HighWaterMark+m.aliasesAhead(s.Row),
			theirs.Row.HighWaterMark+m.aliasesAhead(theirs.Row))
	}

	size := s.Perm.Size()
	reached := max(withAliases+m.withBlocked(above, s.Row), s.mark(tiers, p.floor(s), p.op.Jumps))
	byShare := aboveExclusions(reached, from, size, max(m.excluded.count(s), p.b.excluded.count(s)))
	return max(byShare, m.pastExcluded(m.mergeExclusions(p.b), s, from, reached))
}

func (p *restorePlan) floor(s *Space) uint64 { return floorOf(s, p.op.Floor, p.op.Floors) }

// floorFits reports whether the floor for a last tier is acceptable. Only a floor that names
// the key space may use up that tier.
func (p *restorePlan) floorFits(s *Space, tiers []*Space, grows bool) bool {
	isNamed := named(s, p.op.Floors)
	if isNamed && p.m.since(3) {
		return !beyondAll(p.floor(s), tiers, p.spaces)
	}

	position, size := s.floor(tiers, p.floor(s)), s.Perm.Size()
	return position < size || isNamed && (position == size || grows)
}

// burn adds the tier to the plan, with the keys below its burn limit burned.
func (p *restorePlan) burn(l *restoredTier) {
	s := l.ours
	burnt := p.m.burn(s, l.theirs, l.mark)
	if p.m.since(12) && !p.lostLog() {
		burnt.holdLeases(s)
	}
	if l.keep > 0 {
		kept := *s
		kept.skipped = lowestFree(l.keep, l.mark, s, l.theirs)
		burnt.spare(&kept, l.theirs)
	} else if p.m.Job() != nil && p.op.Jumps {
		p.spareSkipped(l, burnt)
	}
	p.burnt = append(p.burnt, burnt)

	firstNew := l.mark
	if (p.merges || l.keep > 0) && len(burnt.skipped) > 0 {
		firstNew = slices.Min(burnt.skipped)
	}
	p.told.Keyspaces = append(p.told.Keyspaces, &pb.RestoredKeyspace{
		Name:          s.Row.Name,
		Burned:        burnt.Row.Used - l.theirs.Row.Used,
		HighWaterMark: firstNew,
		Margin:        l.mark - l.known,
		Left:          s.Perm.Size() - l.mark + burnt.Row.Skipped,
		Length:        lengthTold(s, p.op.Grow),
	})
}

// spareSkipped frees the positions that jumps have passed, if nobody can have issued them.
func (p *restorePlan) spareSkipped(l *restoredTier, burnt *Space) {
	s, theirs := l.ours, l.theirs
	hasFloor := l.autoFloor || p.floor(s) != 0
	knowsAllLeases := !p.lostLog() && !hasFloor && theirs.Row.LeasedTo <= s.Row.LeasedTo
	if knowsAllLeases && (burnt.Row.ClaimFrom == "" || p.isLast(s)) {
		burnt.spare(s, theirs)
	}

	if p.merges && s != theirs && p.isLast(s) {
		above := *s
		above.skipped = slices.DeleteFunc(slices.Clone(s.skipped), func(pos uint64) bool {
			return pos < l.reached
		})
		burnt.spare(&above, theirs)
	}
}

// apply gives the model the planned state.
func (p *restorePlan) apply() {
	m, b := p.m, p.b
	m.tallyRestore(p.burnt, b, p.adopts)
	m.excluded = m.mergeExclusions(b)
	m.Spaces = p.burnt
	m.restoreReported(b, p.adopts)

	m.restoreHosts(b.header.Hosts)
	m.Links = p.links
	m.Visits = b.Visits
	m.State.Links = b.header.Links
	m.restoreJournal(b)
	m.restoreCodes(b, p.adopts, p.ahead, p.disaster)
	m.Domains = m.mergeDomains(b)
	p.applyHeader()
	m.restoreRevoked(b.header.RevokedTokens)

	m.dropUndone(b, p.adopts, p.ahead)
	p.noteLosses()

	m.State.IdempotencyRecords = uint64(len(m.Records))
	if m.since(2) {
		m.State.UrlsIndexed = b.header.UrlsIndexed || b.header.Version < 2
		m.State.IndexUrlsFrom = b.header.IndexUrlsFrom
	}
}

// applyHeader takes the counters and the barred nodes from the header of the backup.
func (p *restorePlan) applyHeader() {
	m, header := p.m, p.b.header
	m.State.DomainLinks = header.DomainLinks
	m.State.ExpiredKept = max(m.State.ExpiredKept, header.ExpiredKept)
	m.State.NextLease = max(m.State.NextLease, header.NextLease)
	if p.disaster {
		m.State.NextLease += m.suspensionID() * 0x9e3779b97f4a7c15 >> 33
		m.State.Pause = nil
	}
	m.State.NextKeyspace = p.nextID
	m.State.Uninitialized = false
	if !m.since(3) {
		m.State.Clock = max(m.State.Clock, header.Clock)
	}

	for _, id := range header.Barred {
		if m.Nodes[id] == nil {
			m.Nodes[id] = &pb.Node{Id: id, Removed: true, Barred: true}
		}
	}
}

// noteLosses records a lost log like a recovery.
func (p *restorePlan) noteLosses() {
	m, theirs := p.m, p.b.header.Recoveries
	before := losses(m.State.Recoveries).Count
	if p.disaster {
		m.suspend(p.suspended)
		m.noteOmitted(p.b.header)
	}
	if p.lostLog() || p.disaster {
		m.noteRecovery(theirs, p.op.Jumps, p.op.AutoFloor)
	}
	if p.lostLog() && m.since(20) {
		for _, secret := range p.b.header.ReceiptSecrets {
			m.keepSecret(secret)
		}
	}
	if p.merges {
		losses(m.State.Recoveries).Count = max(before, losses(theirs).Count+1)
	}
}
