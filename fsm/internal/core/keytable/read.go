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

// Publish makes the current key spaces visible to readers, if they have changed. The machine calls
// it after it has committed entries. Readers run in other goroutines, so they get an immutable
// copy.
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

// formatOf returns a copy of a row that has only its id, its length and its settings. Readers in
// other goroutines keep the copy while commands change the row.
func formatOf(row *pb.Keyspace) *pb.Keyspace {
	format := &pb.Keyspace{Id: row.Id, Length: row.Length}
	spacerow.Inherit(format, row)
	return format
}

// Published returns the key spaces for readers.
func (t *Tables) Published() *Spaces { return t.published.Load() }

// Name returns the name of the key space that has a length with this id, or "".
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

// Blocklist returns the blocklist of the key space that has this permutation.
func (s *Spaces) Blocklist(perm *keyspace.Permutation) *keyspace.Blocklist {
	return s.blocklists[perm]
}

// Obstacles returns what may keep a key space from growing: the rows of all lengths that could
// share a key with its next length. last is the row of its last length. The result includes
// standalone key spaces, which spacerow.RefuseGrowth then ignores. The result is cached, so the
// caller must not modify it.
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

// HasLink reports whether a key has a link that is not deleted, in any domain. tierID is the
// id of the key's length, and used is the key's row of used_keys, or nil.
//
// A leased key has at most one link. If that is outside the default domain, an extra row, the bound
// mark, names the domain (see putDomainRow). So HasLink searches all domains in only two cases.
// Either the mark is from a command set before MarkedDomains, and names no domain. Or the key may
// be an alias, which any number of domains can have.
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

	// A bound mark is stored as a deleted link, with the domain in the place of the title. If the
	// key has no mark, both fields are zero.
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

// Lookup returns the row of used_keys for a position of the length with this id. If there is none,
// it reports whether the position is unused. A position that is neither used nor unused has not
// been generated yet.
func Lookup(view *store.View, id uint32, pos uint64) (used *pb.Used, unused bool, err error) {
	used, err = readUsedRow(view, id, pos)
	if used != nil || err != nil {
		return used, false, err
	}

	key, value, ok, err := view.Floor(store.UnusedKeys, schema.SpaceKey(id), schema.PositionKey(id, pos))
	run, _, ok := schema.UnusedRow(key, value, ok)
	return nil, ok && run.Contains(pos), err
}

// readUsedRow returns the row of used_keys that contains a position of a length, or nil.
func readUsedRow(view *store.View, id uint32, pos uint64) (*pb.Used, error) {
	key, value, ok, err := view.Floor(store.UsedKeys, schema.SpaceKey(id), schema.PositionKey(id, pos))
	run, row, ok := schema.UsedRow(key, value, ok)
	if ok && run.Contains(pos) {
		return row, nil
	}
	return nil, err
}
