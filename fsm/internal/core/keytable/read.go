package keytable

import (
	"cmp"
	"iter"
	"sync"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// A tier is the keys of one length in a key space. A position is the number of a key.

// Spaces is an immutable copy of the key spaces, without their counters.
type Spaces struct {
	Tiers   map[string][]spacerow.Tier // by name, from the shortest keys to the longest
	Folding spacerow.Folding
	Speller spacerow.Speller

	byID       map[uint32]spacerow.Tier
	blocklists map[*keyspace.Permutation]*keyspace.Blocklist
	formats    []*pb.Keyspace // the rows, reduced by formatOf
	index      spacerow.Index // of formats
	obstacles  sync.Map       // caches the results of Obstacles, by keyspace.Space
}

// Publish gives other goroutines a new immutable copy of the key spaces, if the key spaces have changed (see
// Published). The state machine calls Publish after it commits entries.
func (t *Tables) Publish() {
	// Every change that readers must see sets t.readers to nil.
	if t.readers != nil {
		return
	}

	spaces := &Spaces{
		Tiers:      make(map[string][]spacerow.Tier, len(t.byName)),
		Folding:    t.folding,
		byID:       map[uint32]spacerow.Tier{},
		blocklists: map[*keyspace.Permutation]*keyspace.Blocklist{},
	}

	var all, toRespell []*keyspace.Permutation
	for _, tier := range t.all {
		row := tier.row
		spaces.Tiers[row.Name] = append(spaces.Tiers[row.Name], tier.describe())
		spaces.byID[row.Id] = tier.describe()
		spaces.blocklists[tier.perm] = tier.blocklist
		spaces.formats = append(spaces.formats, formatOf(row))
		all = append(all, tier.perm)

		// The Speller corrects a typed key without being told its key space. A standalone key space
		// is left out, because its keys are only looked up under its name.
		if !row.Standalone {
			toRespell = append(toRespell, tier.perm)
		}
	}
	spaces.index = spacerow.NewIndex(all)
	spaces.Speller = spacerow.NewSpeller(toRespell, spacerow.NewIndex(toRespell))

	t.readers = spaces
	t.published.Store(spaces)
}

// formatOf returns a copy of a row that has only its id, its key length and its settings. Readers in
// other goroutines keep the copy while commands change the row.
func formatOf(row *pb.Keyspace) *pb.Keyspace {
	format := &pb.Keyspace{Id: row.Id, Length: row.Length}
	spacerow.Inherit(format, row)
	return format
}

// Published returns the key spaces for readers.
func (t *Tables) Published() *Spaces { return t.published.Load() }

// Name returns the name of the key space that has a tier with this id, or "".
func (s *Spaces) Name(id uint32) string {
	for _, row := range s.formats {
		if row.Id == id {
			return row.Name
		}
	}
	return ""
}

// OfAlias returns the names of the key spaces with links that have an alias's length and prefix.
func (s *Spaces) OfAlias(alias string) (names []string) {
	for _, i := range s.index.Candidates(alias) {
		if row := s.formats[i]; spacerow.HasLinks(row) {
			names = append(names, row.Name)
		}
	}
	return names
}

// OfLink returns the name of the key space that can generate this key for a link, and the key's position.
func (s *Spaces) OfLink(key string) (name string, position *pb.Grant, ok bool) {
	for _, i := range s.index.Candidates(key) {
		row := s.formats[i]
		if pos, ok := s.byID[row.Id].Perm.Position(key); ok && spacerow.HasLinks(row) {
			return row.Name, &pb.Grant{Space: row.Id, From: pos, Count: 1}, true
		}
	}
	return "", nil, false
}

// Blocklist returns the blocklist of the key space that has this permutation.
func (s *Spaces) Blocklist(perm *keyspace.Permutation) *keyspace.Blocklist {
	return s.blocklists[perm]
}

// Obstacles returns the rows of the key spaces that may keep a given key space from growing. Pass the given key
// space's row with the longest keys. Growth adds keys that are one character longer, and another key space is an
// obstacle if its keys could overlap with those.
//
// The caller must still check each row, because overlap with a Standalone key space is allowed. The result is
// cached, so the caller must not modify it.
func (s *Spaces) Obstacles(last *pb.Keyspace) (rows []*pb.Keyspace) {
	next := spacerow.Space(last)
	next.Length++
	if known, ok := s.obstacles.Load(next); ok {
		return known.([]*pb.Keyspace)
	}

	for _, row := range s.formats {
		if spacerow.Space(row).Meets(next) {
			rows = append(rows, row)
		}
	}

	s.obstacles.Store(next, rows)
	return rows
}

// HasLink reports whether a key has a link that is not deleted, in any domain. tierID is the id of the key's tier
// (its key space and length). The argument used is the key's row in the table used_keys, or nil.
//
// A key that kgs issued has at most one link. Either that link is in the default domain, or the key has a marker
// row that names the link's domain (see putDomainRow). So HasLink normally looks in just those two domains. It
// has to try all domains in only two cases:
//
//   - The key may be a name that users chose (an alias), which any number of domains can have.
//   - The marker row is in an older format, which does not name the domain.
func HasLink(rows schema.Reader, tierID uint32, key string, used *pb.Used, domains iter.Seq[string]) (has bool, err error) {
	domainRow := &pb.Link{}
	tier := &pb.Keyspace{}
	err = cmp.Or(
		schema.ReadRow(rows, store.Links, []byte(schema.DomainRowPrefix+key), domainRow),
		schema.ReadRow(rows, store.Keyspaces, schema.SpaceKey(tierID), tier),
	)

	hasLinkIn := func(domain string) bool {
		value, ok := rows.Get(store.Links, []byte(schema.LinkID(domain, key)))
		if !ok {
			return false
		}
		link := &pb.Link{}
		err = cmp.Or(err, proto.Unmarshal(value, link))
		return link.DeletedAt == 0
	}

	// A domain row is stored as a deleted link whose title is the domain. If the key has no domain row, both
	// fields are zero.
	namedDomain := domainRow.Title
	has = hasLinkIn("") || namedDomain != "" && hasLinkIn(namedDomain)

	rowNamesNoDomain := domainRow.DeletedAt != 0 && namedDomain == ""
	if !has && (rowNamesNoDomain || mayBeAlias(used, tier)) {
		for domain := range domains {
			if hasLinkIn(domain) {
				has = true
				break
			}
		}
	}
	return has, cmp.Or(err, rows.Err())
}

// mayBeAlias reports whether a key may be an alias, given its row of used_keys or nil. Besides
// a claimed key, that is a burned one, and any key while the search for aliases is incomplete.
func mayBeAlias(used *pb.Used, tier *pb.Keyspace) bool {
	purpose := used.GetPurpose()
	return purpose == pb.Purpose_ALIAS || purpose == schema.PurposeBurned || tier.ClaimFrom != ""
}

// Lookup tells whether a key is used. id identifies the key's key space and length, and pos is the key's
// number. There are three answers:
//
//   - The key is used: Lookup returns the key's row in the table used_keys, and false.
//   - The key is in the table unused_keys, ready to be reserved: Lookup returns nil and true.
//   - The key is in neither table, because kgs fills unused_keys only as needed: Lookup returns nil and false.
func Lookup(view *store.View, id uint32, pos uint64) (used *pb.Used, unused bool, err error) {
	used, err = readUsedRow(view, id, pos)
	if used != nil || err != nil {
		return used, false, err
	}

	key, value, ok, err := view.Floor(store.UnusedKeys, schema.SpaceKey(id), schema.PositionKey(id, pos))
	run, _, ok := schema.UnusedRow(key, value, ok)
	return nil, ok && run.Contains(pos), err
}

// readUsedRow returns the row of used_keys that contains a position of a tier, or nil.
func readUsedRow(view *store.View, id uint32, pos uint64) (*pb.Used, error) {
	key, value, ok, err := view.Floor(store.UsedKeys, schema.SpaceKey(id), schema.PositionKey(id, pos))
	run, row, ok := schema.UsedRow(key, value, ok)
	if ok && run.Contains(pos) {
		return row, nil
	}
	return nil, err
}
