package lists

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"math"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/visittable"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// reader reads one consistent view of the store. It bypasses the cache, so that a long list does not evict the
// links that redirects need.
type reader struct {
	*store.Reader
	state *pb.ClusterState
}

// newReader returns a reader that the caller must close.
func newReader(db *store.DB) (reader, error) {
	snapshot, err := db.Reader()
	if err != nil {
		return reader{}, err
	}
	r := reader{snapshot, &pb.ClusterState{}}
	if err := schema.GetRow(r, store.Meta, schema.StateKey, r.state); err != nil {
		return reader{}, errors.Join(err, r.Close())
	}
	return r, nil
}

func (r reader) visits(key string) (visittable.Count, error) {
	row, _, err := r.Get(store.LinkVisits, []byte(key))
	if err != nil {
		return visittable.Count{}, err
	}
	return visittable.Total(row)
}

// checkComplete returns an *IndexError unless the index is complete.
func (r reader) checkComplete(x index) error {
	build := &pb.IndexBuild{}
	if err := schema.GetRow(r, store.LinkLists, x.buildKey(), build); err != nil || build.Complete {
		return err
	}
	return &IndexError{
		Index:   uint32(x),
		Started: build.From != "",
		Percent: int(min(99, 100*build.Links/max(r.state.Links, 1))),
	}
}

// current returns the index to read for x, and an *IndexError unless it is complete. A replaced
// index serves until the leader drops it.
func (r reader) current(x index) (index, error) {
	err := r.checkComplete(x)
	if errors.Is(err, ErrBuilding) && x.isReplaced() && cmdset.Of(r.state) >= cmdset.KeptIndexes {
		return x | revised, r.checkComplete(x | revised)
	}
	return x, err
}

// source is the list that supplies the candidates for a query. The zero value is all links by key.
type source struct {
	index index
	name  string  // of the owner or tag
	rest  *source // of a revised list

	isVisited bool // only the links that people have visited, by key
}

// chooseSource returns the list of the query's rarest tag, else that of its owner, else that of
// all links. A query for visited links by key reads only those, unless its tag is rare.
func (l *listing) chooseSource() (source, error) {
	s := source{index: index(l.Order)}
	if l.Order == ByPeople { // it came after command set 9
		s.index |= revised
	}

	fewest := uint64(math.MaxUint64)
	tags, err := l.listedTags()
	switch {
	case err != nil || len(l.Keys) > 0:
		return source{}, err
	case len(tags) > 0:
		s.index |= ofTag
		counts, _ := l.current(tagCounts.in(l.Domain)) // without the counts, the first tag wins
		for _, tag := range tags {
			count, err := l.tagCount(counts, l.Domain, tag)
			if err != nil {
				return s, err
			}
			if count < fewest {
				s.name, fewest = tag, count
			}
		}
	case l.Owner != "":
		s.index, s.name = s.index|ofOwner, l.Owner
	}

	if l.Order != ByKey {
		s.index = s.index.in(l.Domain)
	} else if l.Visited != nil && *l.Visited && fewest > maxCounted {
		return source{isVisited: true}, nil
	}

	s, err = l.open(s.index, s.name)
	if l.MayScan && l.Order == ByKey && errors.Is(err, ErrBuilding) {
		return source{}, nil
	}
	return s, err
}

// listedTags returns the tags whose lists have all links of the query. A tag that is in use in
// two spellings has no such list.
func (l *listing) listedTags() (tags []string, err error) {
	for _, typed := range l.Tags {
		used, err := l.spellings(typed)
		if err != nil {
			return nil, err
		}
		if len(used) == 1 {
			tags = append(tags, used[0])
		}
	}
	return tags, nil
}

// open returns a list. While that of a domain, or of an owner by key, is being built, a wider
// one serves.
func (l *listing) open(x index, name string) (s source, err error) {
	s = source{index: x, name: name}
	if !x.exists() {
		return s, nil
	}

	s.index, err = l.current(x)
	if missing, ok := errors.AsType[*IndexError](err); ok && missing.Started {
		if x == ofOwner {
			return source{}, nil
		}
		if x&perDomain != 0 {
			if wider, err := l.open(x&^perDomain, name); err == nil {
				return wider, nil
			}
		}
	}

	if err != nil || s.index&revised == 0 {
		return s, err
	}

	rest, err := l.open(s.index.rest(), name)
	s.rest = &rest
	return s, err
}

// candidate receives a row of links, and reports whether it wants more. The slices are only
// valid in the call.
type candidate func(position, key, row []byte) bool

// each visits the candidates after a position, in order.
func (l *listing) each(s source, after string, visit candidate) error {
	from := string(successor([]byte(after)))
	switch {
	case len(l.Keys) > 0:
		return l.eachKey(after, visit)
	case s.rest != nil:
		return l.eachMerged(s, from, visit)
	}
	return l.eachInDomain(s, from, visit)
}

// eachMerged calls visit for the links of a list in order, by merging two indexes. The list's own index, s, omits
// some links, and a second index, s.rest, supplies them. For example, the index by time of edit omits the links that
// were never edited, and its s.rest has all links by time of creation.
//
// An edited link is in both indexes, so visit sees it twice: at the time of its edit, and at the time of its
// creation. visit must call isAt to recognize and skip the second occurrence. Across all pages, each link is read
// at most twice.
func (l *listing) eachMerged(s source, from string, visit candidate) error {
	more := true
	relay := func(position, key, row []byte) bool {
		more = visit(position, key, row)
		return more
	}
	if s.index.order().hasVisits() {
		if err := l.eachFrom(s, from, "", relay); err != nil || !more {
			return err
		}
		unvisited, buffer := rank(0), []byte(rank(0))
		return l.eachInDomain(*s.rest, max(from, unvisited)[rankSize:], func(_, key, row []byte) bool {
			buffer = append(buffer[:rankSize], key...)
			return visit(buffer, key, row)
		})
	}

	var failed error
	err := l.eachFrom(s, from, "", func(position, key, row []byte) bool {
		row = slices.Clone(row)
		failed = l.eachFrom(*s.rest, from, string(position), relay)
		from = string(successor(position))
		return failed == nil && more && relay(position, key, row)
	})

	err = cmp.Or(err, failed)
	if err != nil || !more {
		return err
	}
	return l.eachFrom(*s.rest, from, "", visit)
}

// isAt reports whether a candidate of a revised list or its rest is in its place.
func (l *listing) isAt(position, key []byte, link *pb.Link) (_ bool, err error) {
	var visits visittable.Count
	if l.Order.hasVisits() {
		if string(position[:rankSize]) != rank(0) {
			return true, nil
		}
		visits, err = l.visits(string(key))
	}
	return bytes.Equal(position[:rankSize], l.Order.appendPosition(nil, "", link, visits)), err
}

// eachInDomain is eachFrom, but in key order it visits only the links of the query's domain.
func (l *listing) eachInDomain(s source, from string, visit candidate) error {
	if s.index.order() != ByKey {
		return l.eachFrom(s, from, "", visit)
	}

	more := true
	for _, ids := range idRanges(l.Domain) {
		if !more || from >= ids.to {
			continue
		}
		err := l.eachFrom(s, max(from, ids.from), ids.to, func(position, key, row []byte) bool {
			more = visit(position, key, row)
			return more
		})
		if err != nil {
			return err
		}
	}

	return nil
}

// eachFrom visits the candidates from a position on. It stops before the position end, unless
// that is "".
func (l *listing) eachFrom(s source, from, end string, visit candidate) error {
	if s.isVisited {
		return l.eachVisitedByPeople(from, end, visit)
	}
	if s.index == ofAll {
		return l.Scan(store.Links, []byte(from), []byte(end), func(key, row []byte) bool {
			return visit(key, key, row)
		})
	}

	table, prefix, keyAt := store.LinkLists, string(s.index.appendPrefix(nil, l.Domain, s.name)), rankSize
	if s.index == ofTag {
		table, prefix = store.LinkTags, string(schema.TagKey(s.name, ""))
	}

	to := rank(0) + "\xff" // keys are UTF-8, which has no such byte
	switch s.index.order() {
	case ByKey:
		keyAt, to = 0, end
	case ByNewest:
		to = rank(uint64(max(l.CreatedSince, 0))) + "\xff"
		if l.CreatedBefore > 0 {
			from = max(from, rank(uint64(l.CreatedBefore-1)))
		}
	}

	if end != "" {
		to = min(to, end)
	}

	var failed error
	err := l.Scan(table, []byte(prefix+from), []byte(prefix+to), func(indexed, _ []byte) bool {
		position := indexed[len(prefix):]
		row, ok, err := l.Get(store.Links, position[keyAt:])
		failed = err
		return err == nil && (!ok || visit(position, position[keyAt:], row))
	})
	return cmp.Or(err, failed)
}

// eachKey is each for a query that names its links. It accepts the same spellings as Machine.Find.
func (l *listing) eachKey(after string, visit candidate) error {
	found := map[string]schema.Row{} // by position
	for _, key := range l.Keys {
		row, ok, err := l.Get(store.Links, []byte(key))
		if err == nil && !ok {
			key = l.folding.Canonical(key)
			row, ok, err = l.Get(store.Links, []byte(key))
		}

		row = slices.Clone(row)
		link, visits := &pb.Link{}, visittable.Count{}
		if err == nil && l.Order != ByKey {
			visits, err = l.visits(key)
			err = cmp.Or(err, proto.Unmarshal(row, link))
		}
		if err != nil {
			return err
		}
		if position := string(l.Order.appendPosition(nil, key, link, visits)); ok && position > after {
			found[position] = schema.Row{Key: []byte(key), Value: row}
		}
	}

	for _, position := range slices.Sorted(maps.Keys(found)) {
		if !visit([]byte(position), found[position].Key, found[position].Value) {
			break
		}
	}
	return nil
}

// idRange is a half-open range of IDs.
type idRange struct{ from, to string }

// idRanges returns the IDs of a domain in order, or those of all links for "".
func idRanges(domain string) []idRange {
	beyond := idRange{"\x7f", "\xff"} // the HTTP API refuses such aliases, but the state machine accepts them
	switch domain {
	case "":
		return []idRange{{"", schema.DomainRowPrefix}, beyond}
	case schema.DefaultDomain:
		return []idRange{{"", schema.DomainIDPrefix}, beyond}
	}
	return []idRange{{schema.LinkID(domain, ""), schema.LinkID(domain, "\xff")}}
}
