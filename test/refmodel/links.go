package refmodel

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

func (m *Model) createLink(op *pb.CreateLink) *pb.Result {
	if op.Link == nil || m.since(6) && strings.HasPrefix(op.Alias, "~") {
		return code(pb.Code_INVALID)
	}
	if !m.hasDomain(op.Domain) {
		return code(pb.Code_DOMAIN_NOT_FOUND)
	}
	if op.History != nil && !m.since(10) {
		return code(pb.Code_INVALID)
	}

	link := madeFrom(op, m.State.Clock)
	if m.neverRedirects(link) && !m.isKeptImport(op, link) {
		return code(pb.Code_LINK_TIMES)
	}

	if op.FindIfExists {
		if op.Alias+op.TakenKey == "" && !m.urlsIndexed() {
			return code(pb.Code_URLS_NOT_INDEXED)
		}
		if key := m.find(op, link); key != "" {
			return &pb.Result{Key: key, Link: m.Links[key], Found: true}
		}
	}

	if op.MaxLinks != 0 && m.owned()[link.Owner] >= op.MaxLinks {
		return code(pb.Code_TOO_MANY_LINKS)
	}
	key, refusal := m.keyOfNewLink(op)
	isSpent := false
	if refusal == pb.Code_ALIAS_TAKEN && op.History.GetRestore() {
		key, isSpent, refusal = m.keyOfRestoredLink(op)
	}
	if refusal != pb.Code_OK {
		return code(refusal)
	}

	id := linkID(op.Domain, key)
	hadRow := m.Links[id] != nil && op.History.GetRestore()
	if op.Alias != "" && !hadRow {
		m.useAlias(key)
	}
	if id != key && !hadRow && (op.Alias == "" || m.isCaseInsensitive(key) || isSpent) {
		m.bindKey(key, op.Domain)
	}

	if hadRow && m.since(21) {
		link.Visits = max(link.Visits, m.Links[id].Visits)
	}

	m.Links[id] = link
	m.countLink(id, 1)
	if total := op.History.GetTotalVisits(); total > 0 {
		m.Visits[id] = &pb.Visits{Visits: total}
	}
	return &pb.Result{Key: id, Link: link}
}

// isKeptImport reports whether a link is imported with its history, was valid for some time, and
// has not expired so long ago that it would be deleted.
func (m *Model) isKeptImport(op *pb.CreateLink, link *pb.Link) bool {
	return op.History.GetCreatedAt() != 0 && m.isKept(link)
}

func (m *Model) isKept(link *pb.Link) bool {
	return link.ExpiresAt > link.NotBefore && m.State.Clock-link.ExpiresAt < m.kept()
}

// keyOfRestoredLink returns the key of a restored link that cannot be an ordinary alias, and why
// the link cannot have it. isSpent means that the key has had no link in this domain.
func (m *Model) keyOfRestoredLink(op *pb.CreateLink) (key string, isSpent bool, refusal pb.Code) {
	id := m.LinkOf(linkID(op.Domain, op.Alias))
	_, key = splitID(id)
	if row := m.Links[id]; row != nil {
		if row.DeletedAt == 0 {
			return key, false, pb.Code_ALIAS_TAKEN
		}
		return key, false, pb.Code_OK
	}

	for _, s := range m.Spaces {
		rowAt := s.Used
		if m.since(19) {
			rowAt = s.taken
		}
		if pos, ok := s.Perm.Position(key); ok && s.hasLinks() && !m.staysUsed(rowAt(pos)) {
			return key, false, pb.Code_ALIAS_TAKEN
		}
	}

	other := m.Links[linkID(m.Links[bound+key].GetTitle(), key)]
	bothAreChosen := other.GetAlias() && !other.GetWasGenerated() && !op.History.Generated
	if m.hadLink(key) && !bothAreChosen {
		return key, false, pb.Code_ALIAS_TAKEN
	}
	return key, true, pb.Code_OK
}

// staysUsed reports whether a position with this row is burned, or was leased before a recovery.
func (m *Model) staysUsed(row *pb.Used) bool {
	if row == nil {
		return false
	}

	isLater := func(r *pb.Recovery) bool { return r.Index >= row.Index }
	return row.Purpose == pb.Purpose_BLOCKED ||
		row.Purpose == pb.Purpose_LEASE && slices.ContainsFunc(m.State.Recoveries, isLater)
}

// keyOfNewLink returns the alias, the taken key or the generated key of a command, and why the
// link cannot have it.
func (m *Model) keyOfNewLink(op *pb.CreateLink) (string, pb.Code) {
	switch s := m.Space(op.Keyspace); {
	case op.Alias != "":
		key := m.folded(op.Alias)
		return key, m.checkAlias(op.Domain, op.Alias, key)
	case m.isRedeemable(op.Keyspace):
		return "", pb.Code_REDEEMABLE
	case s != nil && s.Row.Standalone:
		return "", pb.Code_STANDALONE
	case op.TakenKey != "":
		return m.folded(op.TakenKey), m.checkTaken(op)
	case m.whyNoKeys(op.Keyspace) != pb.Code_OK:
		return "", m.whyNoKeys(op.Keyspace)
	case op.Generated == nil && (op.FindIfExists || m.since(14)):
		return "", pb.Code_GENERATED_KEY_BOUND
	}
	return op.Generated.GetKey(), m.checkGenerated(op.Keyspace, op.Generated)
}

// useAlias marks an alias as used if a key space could still issue it.
func (m *Model) useAlias(key string) {
	for _, s := range m.Spaces {
		pos, ok := s.Perm.Position(key)
		if ok && s.hasLinks() && s.Used(pos) == nil && !m.isWithheld(s, pos) {
			m.sample(s)
			m.newRow(s, pb.Purpose_ALIAS)
			s.set(pos)
			m.tallyOf(s).Aliases++
		}
	}
}

// isCaseInsensitive reports whether a key belongs to a key space for links that ignores case.
func (m *Model) isCaseInsensitive(key string) bool {
	return slices.ContainsFunc(m.Spaces, func(s *Space) bool {
		return s.isWellFormed(key) && s.hasLinks() && s.Row.CaseInsensitive
	})
}

// bindKey records that a key has a link on a domain other than the default one.
func (m *Model) bindKey(key, domain string) {
	m.Links[bound+key] = &pb.Link{DeletedAt: 1}
	if m.since(9) {
		m.Links[bound+key].Title = domain
	}
}

// owned returns the number of links of each owner.
func (m *Model) owned() map[string]uint64 {
	counts := map[string]uint64{}
	for _, link := range m.Links {
		if link.Owner != "" {
			counts[link.Owner]++
		}
	}
	return counts
}

func (m *Model) strange(owner, as string) bool {
	return as != "" && owner != as && (owner != "" || m.since(21))
}

func madeFrom(op *pb.CreateLink, at int64) *pb.Link {
	link := proto.CloneOf(op.Link)
	link.CreatedAt = at
	link.UpdatedAt = 0
	link.DeletedAt = 0
	link.Alias = op.Alias != ""
	link.Visits = 0
	link.Version = 0
	link.WasGenerated = false
	if h := op.History; h != nil {
		link.UpdatedAt = h.UpdatedAt
		link.Visits = h.Visits
		link.WasGenerated = h.Generated && op.Alias != ""
		if h.CreatedAt != 0 {
			link.CreatedAt = h.CreatedAt
		}
	}

	if op.Ttl != 0 {
		link.ExpiresAt = link.CreatedAt + op.Ttl
	}
	return link
}

func (m *Model) neverRedirects(link *pb.Link) bool {
	return link.ExpiresAt != 0 && (link.ExpiresAt <= m.State.Clock || link.ExpiresAt <= link.NotBefore)
}

// urlsIndexed reports whether links can be found by their URL. The model has no index. It only
// simulates the progress of the state machine's index, which grows once per entry.
func (m *Model) urlsIndexed() bool {
	s := m.State
	if max(s.Version, 1) < 2 || s.UrlsIndexed && s.IndexUrlsFrom == "" {
		return true
	}

	if m.indexed != m.index {
		left := slices.Sorted(maps.Keys(m.Links))
		left = slices.DeleteFunc(left, func(key string) bool { return key < s.IndexUrlsFrom })
		s.UrlsIndexed, s.IndexUrlsFrom = true, ""
		m.indexed = m.index
		if len(left) > indexStep {
			s.IndexUrlsFrom = left[indexStep]
		}
		return s.IndexUrlsFrom == ""
	}

	return false
}

// find returns the lowest key whose link is equivalent to the wanted link, or "". Since command set 3, it
// prefers links without additional tags. The model compares all links, whereas the state machine stops after
// a hundred.
func (m *Model) find(op *pb.CreateLink, want *pb.Link) (key string) {
	if m.State.Version >= 3 {
		key = m.findWith(op, want, true)
	}
	return cmp.Or(key, m.findWith(op, want, false))
}

func (m *Model) findWith(op *pb.CreateLink, want *pb.Link, noOthers bool) string {
	var keys []string
	if name := op.Alias + op.TakenKey; name == "" {
		keys = slices.Sorted(maps.Keys(m.Links))
	} else if key := m.LinkOf(linkID(op.Domain, name)); m.Links[key] != nil {
		keys = []string{key}
	}

	for _, key := range keys {
		_, own := splitID(key)
		if m.since(6) && linkID(op.Domain, own) != key {
			continue
		}
		if op.FindInKeyspace && !m.isLinkable(op.Keyspace, own) {
			continue
		}

		has := m.Links[key]
		isUsable := has.DeletedAt == 0 && (has.MaxVisits == 0 || has.Visits < has.MaxVisits)
		tagsMatch := hasTags(has, want.Tags) && (!noOthers || hasTags(want, has.Tags))
		if isUsable && tagsMatch && behavesLike(has, want) {
			return key
		}
	}
	return ""
}

// isLinkable reports whether key has the form of a key space for links.
func (m *Model) isLinkable(name, key string) bool {
	first := m.Space(name)
	return first != nil && first.hasLinks() && slices.ContainsFunc(m.Spaces, func(s *Space) bool {
		return s.Row.Name == first.Row.Name && s.isWellFormed(key)
	})
}

func hasTags(link *pb.Link, tags []string) bool {
	return !slices.ContainsFunc(tags, func(tag string) bool { return !slices.Contains(link.Tags, tag) })
}

// behavesLike reports whether two links have the same owner, and redirect in the same way
// without a password.
func behavesLike(a, b *pb.Link) bool {
	sameTarget := a.Url == b.Url &&
		cmp.Or(a.Redirect, 302) == cmp.Or(b.Redirect, 302) &&
		a.ForwardQuery == b.ForwardQuery
	sameLimits := a.ExpiresAt == b.ExpiresAt &&
		a.NotBefore == b.NotBefore &&
		a.MaxVisits == b.MaxVisits &&
		a.Paused == b.Paused

	return sameTarget && sameLimits && a.Owner == b.Owner &&
		a.PasswordHash+b.PasswordHash == "" &&
		proto.Equal(&pb.Link{Rules: a.Rules}, &pb.Link{Rules: b.Rules})
}

func (m *Model) visitLink(key, passwordHash string) *pb.Result {
	key = m.LinkOf(key)
	old, now := m.Links[key], m.State.Clock
	switch {
	case old == nil || old.DeletedAt != 0:
		return code(pb.Code_LINK_NOT_FOUND)
	case old.Paused && (old.ExpiresAt == 0 || old.ExpiresAt > now):
		return code(pb.Code_LINK_PAUSED)
	case old.NotBefore > now:
		return code(pb.Code_LINK_NOT_YET)
	case old.ExpiresAt != 0 && old.ExpiresAt <= now:
		return code(pb.Code_LINK_EXPIRED)
	case old.MaxVisits == 0:
		return &pb.Result{Key: key, Link: old}
	case old.MaxVisits <= old.Visits:
		return code(pb.Code_LINK_USED_UP)
	case old.PasswordHash != passwordHash:
		return &pb.Result{Key: key, Link: old}
	}

	link := proto.CloneOf(old)
	link.Visits++
	m.Links[key] = link
	return &pb.Result{Key: key, Link: link}
}

// sweepLinks deletes links that are no longer kept, in the order of their expiry.
func (m *Model) sweepLinks(by int64, limit int) (deleted int) {
	before := by - m.kept()
	type due struct {
		at  int64
		key string
	}
	var dues []due
	for key, link := range m.Links {
		if link.DeletedAt == 0 && link.ExpiresAt != 0 && link.ExpiresAt <= before {
			dues = append(dues, due{link.ExpiresAt, key})
		}
	}

	slices.SortFunc(dues, func(a, b due) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.key, b.key)) })
	for _, d := range dues[:min(limit, len(dues))] {
		m.deleteLink(d.key)
		m.Links[d.key].ExpiresAt = d.at
	}
	return min(limit, len(dues))
}

func (m *Model) checkAlias(domain, written, key string) pb.Code {
	if m.Links[linkID(domain, key)] != nil || m.State.Version >= 3 && m.Links[linkID(domain, written)] != nil {
		return pb.Code_ALIAS_TAKEN
	}

	for _, s := range m.Spaces {
		pos, ok := s.Perm.Position(key)
		ok = ok && s.hasLinks() && !m.isWithheld(s, pos)
		if _, issued := m.exclusion(s, pos); ok && issued {
			return pb.Code_ALIAS_TAKEN
		}

		if ok && s.Used(pos) == nil && s.Row.CaseInsensitive && m.State.Version >= 3 && s.Row.ClaimFrom != "" {
			if m.claimed != m.index {
				m.claimed = m.index
				m.claim(s)
			}
			if s.Row.ClaimFrom != "" {
				return pb.Code_ALIASES_NOT_CLAIMED
			}
		}

		if ok && s.Used(pos) != nil && !m.sharesAlias(s, pos, key) {
			return pb.Code_ALIAS_TAKEN
		}
	}

	return pb.Code_OK
}

func (m *Model) checkTaken(op *pb.CreateLink) pb.Code {
	key, s := m.folded(op.TakenKey), m.spaceOfKey(op.Keyspace, op.TakenKey)
	if s == nil {
		return pb.Code_KEYSPACE_NOT_FOUND
	}

	pos, ok := s.Perm.Position(key)
	switch {
	case !s.isWellFormed(key):
		return pb.Code_NOT_IN_KEYSPACE
	case !ok || s.taken(pos) == nil || m.isWithheld(s, pos):
		return pb.Code_KEY_NOT_TAKEN
	}

	switch u := s.taken(pos); {
	case u.Purpose != pb.Purpose_LEASE && (u.Purpose != pb.Purpose_BLOCKED || !m.provesEarlier(op, s, pos)):
		return pb.Code_KEY_NOT_TAKEN
	case u.Purpose == pb.Purpose_LEASE && u.Term == m.term && u.Index > op.BufferedTo && !u.Direct:
		return pb.Code_KEY_NOT_TAKEN
	case len(op.Receipt) == 0 && m.Space(s.Row.Name).Row.RequireReceipt:
		return pb.Code_RECEIPT_REQUIRED
	case len(op.Receipt) == 0 && op.ByWriter && m.Space(s.Row.Name).Row.WritersNeedReceipt:
		return pb.Code_RECEIPT_REQUIRED
	case len(op.Receipt) > 0 && u.Purpose == pb.Purpose_LEASE && !m.proves(op, s, pos):
		return pb.Code_INVALID_RECEIPT
	case m.hadLink(key):
		return pb.Code_KEY_BOUND
	}

	return pb.Code_OK
}

// proves reports whether the receipt came with the leased key at a position.
func (m *Model) proves(op *pb.CreateLink, s *Space, pos uint64) bool {
	if grants := m.grantsUnder(m.State.ReceiptSecret, op, s); grants != nil {
		return grantedTo(grants, pos, s.taken(pos))
	}
	return m.provesEarlier(op, s, pos)
}

// provesEarlier reports whether the receipt is from a lost log, and no later holder of the key is known.
func (m *Model) provesEarlier(op *pb.CreateLink, s *Space, pos uint64) bool {
	known := s.taken(pos).Lease
	for _, e := range m.State.EarlierReceiptSecrets {
		grants := slices.Concat(m.grantsUnder(e.Secret, op, s), m.grantsUnder(e.LinkSecret, op, s), splitGrants(e, op.Receipt, s))
		for _, g := range grants {
			isLast := g.Lease >= e.NextLease || known != 0 && g.Lease >= known
			if g.From <= pos && pos < g.From+g.Count && isLast && known < e.NextLease && s.Row.Id < e.NextKeyspace {
				return true
			}
		}
	}
	return false
}

// splitGrants returns the grants of a receipt for the tier, if the link secret has signed its first half.
func splitGrants(e *pb.EarlierSecret, signed []byte, s *Space) []*pb.Grant {
	if len(signed) < 18 || signed[0] < 5 || !slices.Equal(hmacOf(e.LinkSecret, signed[:1], signed[17:])[:8], signed[1:9]) {
		return nil
	}
	if id, grants, _, ok := decodeReceipt(signed); ok && id == uint64(s.Row.Id) {
		return grants
	}
	return nil
}

// grantsUnder returns the grants of the receipt, if this secret has signed it for the tier.
func (m *Model) grantsUnder(secret []byte, op *pb.CreateLink, s *Space) []*pb.Grant {
	id, grants, _, ok := m.openReceipt(2, op.Receipt, secret)
	if !ok {
		id, grants, ok = m.openReceiptOf(op.Link.Owner, op.Receipt, secret)
	}
	if !ok || id != uint64(s.Row.Id) {
		return nil
	}
	return grants
}

func (m *Model) checkGenerated(space string, g *pb.GeneratedKey) pb.Code {
	s := m.spaceOfKey(space, g.GetKey())
	if s == nil {
		return pb.Code_KEYSPACE_NOT_FOUND
	}
	if pos, ok := s.Perm.Position(g.GetKey()); !ok || pos != g.GetPosition() || m.folded(g.GetKey()) != g.GetKey() {
		return pb.Code_INVALID
	}

	u := s.Used(g.GetPosition())
	excluded, _ := m.exclusion(s, g.GetPosition())
	if u == nil || u.Purpose != pb.Purpose_LEASE || u.Lease != g.GetLease() || m.hadLink(g.GetKey()) || excluded {
		return pb.Code_GENERATED_KEY_BOUND
	}
	return pb.Code_OK
}

func (m *Model) updateLink(op *pb.UpdateLink) *pb.Result {
	key := m.LinkOf(op.Key)
	old := m.Links[key]
	if old == nil || old.DeletedAt != 0 {
		return code(pb.Code_LINK_NOT_FOUND)
	}
	if m.strange(old.Owner, op.As) {
		return code(pb.Code_NOT_OWNER)
	}
	if op.IfVersion != nil && *op.IfVersion != old.Version {
		return code(pb.Code_LINK_CHANGED)
	}

	link := changedBy(op, old, m.State.Clock)
	changesTimes := op.ExpiresAt != nil || op.Ttl != nil || op.NotBefore != nil
	if changesTimes && m.neverRedirects(link) && !(op.AllowExpired && m.isKept(link)) {
		return code(pb.Code_LINK_TIMES)
	}

	link.UpdatedAt = m.State.Clock
	m.attribute(link, op)
	if m.since(5) {
		link.Version++
	}
	if m.since(20) && old.MaxVisits == 0 && op.GetMaxVisits() != 0 && !op.AllowExpired {
		link.Visits = 0
	}

	m.Links[key] = link
	return &pb.Result{Key: key, Link: link}
}

// changedBy returns a copy of a link with the fields that the command sets.
func changedBy(op *pb.UpdateLink, old *pb.Link, now int64) *pb.Link {
	link := proto.CloneOf(old)
	setIfGiven(&link.Url, op.Url)
	setIfGiven(&link.Title, op.Title)
	setIfGiven(&link.Redirect, op.Redirect)
	setIfGiven(&link.ExpiresAt, op.ExpiresAt)
	setIfGiven(&link.NotBefore, op.NotBefore)
	setIfGiven(&link.MaxVisits, op.MaxVisits)
	setIfGiven(&link.PasswordHash, op.PasswordHash)
	setIfGiven(&link.Paused, op.Paused)
	setIfGiven(&link.ForwardQuery, op.ForwardQuery)

	if op.Ttl != nil {
		link.ExpiresAt = now + *op.Ttl
	}
	if op.SetTags {
		link.Tags = op.Tags
	}
	if op.SetRules {
		link.Rules = op.Rules
	}
	return link
}

func setIfGiven[T any](field, given *T) {
	if given != nil {
		*field = *given
	}
}

func (m *Model) deleteLinkAs(op *pb.DeleteLink) *pb.Result {
	key := m.LinkOf(op.Key)
	if old := m.Links[key]; old != nil && old.DeletedAt == 0 && m.strange(old.Owner, op.As) {
		return code(pb.Code_NOT_OWNER)
	}
	if old := m.Links[key]; old != nil && old.DeletedAt == 0 && op.IfVersion != nil && *op.IfVersion != old.Version {
		return code(pb.Code_LINK_CHANGED)
	}
	return m.deleteLink(key)
}

func (m *Model) deleteLink(key string) *pb.Result {
	old := m.Links[key]
	if old == nil || old.DeletedAt != 0 {
		return code(pb.Code_LINK_NOT_FOUND)
	}
	m.Links[key] = &pb.Link{CreatedAt: old.CreatedAt, DeletedAt: max(m.State.Clock, 1), Alias: old.Alias}
	if m.since(21) {
		m.Links[key].Visits = old.Visits
	}
	m.countLink(key, -1)
	m.dropVisits(key)
	return &pb.Result{Key: key}
}

func (m *Model) addVisits(op *pb.AddVisits) *pb.Result {
	m.addMisses(op)
	m.State.Misses += op.Misses
	for _, add := range op.Links {
		key := m.LinkOf(add.Key)
		if link := m.Links[key]; link == nil || link.DeletedAt != 0 || add.Visits == nil {
			continue
		}
		had := m.Visits[key].GetDays()
		row := m.addToRow(key, add.Visits)
		late := len(had) > 0 && row.Days[0] < had[0]
		large := len(row.Days)+len(row.Hours)+len(row.Countries)+len(row.Referrers) > 32
		if m.since(12) &&
			(len(row.Days) > 2 && (late || large) || max(len(row.Referrers), len(row.Browsers), len(row.Systems)) > 128) {
			m.addToRow(key+pastSuffix, splitOffPast(row))
		}
	}

	return code(pb.Code_OK)
}

// addNames adds up two maps of visits by name, and trims the sum. The name "" gets the visits that the other
// names lose. Before command set 3, it gets the visits of all names that came after the first 64. From
// command set 12 on, only the row with a link's earlier days is trimmed.
func (m *Model) addNames(key string, has, add map[string]uint64) map[string]uint64 {
	if len(add) == 0 {
		return has
	}

	sum := map[string]uint64{}
	maps.Copy(sum, has)
	for _, name := range slices.Sorted(maps.Keys(add)) {
		if _, known := sum[name]; m.State.Version < 3 && !known && len(sum) >= 64 {
			sum[""] += add[name]
		} else {
			sum[name] += add[name]
		}
	}

	names := slices.DeleteFunc(slices.Collect(maps.Keys(sum)), func(name string) bool { return name == "" })
	if m.since(3) && (!m.since(12) || strings.HasSuffix(key, pastSuffix)) {
		if lost, trimmed := m.trim(sum, names, 64); trimmed {
			sum[""] += lost
		}
	}
	return sum
}
