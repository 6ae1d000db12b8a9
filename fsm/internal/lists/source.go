package lists

import (
	"cmp"
	"errors"
	"maps"
	"math"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/tally"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// reader reads one snapshot. It bypasses the cache, so that a long list does not evict the links that
// redirects need.
type reader struct{ *store.Reader }

func (r reader) links() (uint64, error) {
	state := &pb.ClusterState{}
	err := schema.GetRow(r, store.Meta, schema.StateKey, state)
	return state.Links, err
}

func (r reader) visits(key string) (uint64, error) {
	row, _, err := r.Get(store.LinkVisits, []byte(key))
	if err != nil {
		return 0, err
	}
	return tally.Total(row)
}

// need returns an *IndexError unless the index is complete.
func (r reader) need(x index) error {
	build := &pb.IndexBuild{}
	if err := schema.GetRow(r, store.LinkLists, x.buildKey(), build); err != nil || build.Complete {
		return err
	}
	links, err := r.links()
	if err != nil {
		return err
	}
	return &IndexError{Index: uint32(x), Started: build.From != "", Percent: int(min(99, 100*build.Links/max(links, 1)))}
}

// source is the list that supplies the candidates for a query.
type source struct {
	index index
	name  string // of the owner or tag
}

// chooseSource returns the list of the query's rarest tag, else that of its owner, else that of all links.
func (l *listing) chooseSource() (source, error) {
	s := source{index: index(l.Order)}
	switch {
	case len(l.Keys) > 0:
		return source{}, nil
	case len(l.Tags) > 0:
		s.index |= ofTag
		fewest := uint64(math.MaxUint64)
		for _, tag := range l.Tags {
			count, err := l.tagCount(l.Domain, tag) // without the counts, the first tag wins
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
	if !s.index.exists() {
		return s, nil
	}
	if l.Domain != "" && l.Order != ByKey {
		return l.inDomain(s)
	}
	err := l.need(s.index)
	if l.MayScan && l.Order == ByKey && errors.Is(err, ErrBuilding) {
		return source{}, nil
	}
	return s, err
}

// candidate receives a row of links, and reports whether it wants more. The slices are only valid in the call.
type candidate func(position, key, row []byte) bool

// each visits the candidates after a position, in order.
func (l *listing) each(s source, after string, visit candidate) error {
	from := string(successor([]byte(after)))
	switch {
	case len(l.Keys) > 0:
		return l.eachKey(after, visit)
	case l.Order != ByKey && s.index != ofAll:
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

// eachFrom visits the candidates from a position on. A source in key order stops before the ID end.
func (l *listing) eachFrom(s source, from, end string, visit candidate) error {
	if s.index == ofAll {
		return l.Scan(store.Links, []byte(from), []byte(end), func(key, row []byte) bool { return visit(key, key, row) })
	}
	table, prefix, keyAt := store.LinkLists, s.index.prefix(l.Domain, s.name), rankSize
	if s.index == ofTag {
		table, prefix = store.LinkTags, string(schema.TagKey(s.name, ""))
	}
	to := rank(0) + "\xff" // keys are UTF-8, which has no such byte
	switch l.Order {
	case ByKey:
		keyAt, to = 0, end
	case ByNewest:
		to = rank(uint64(max(l.CreatedSince, 0))) + "\xff"
		if l.CreatedBefore > 0 {
			from = max(from, rank(uint64(l.CreatedBefore-1)))
		}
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
		link, visits := &pb.Link{}, uint64(0)
		if err == nil && l.Order != ByKey {
			visits, err = l.visits(key)
			err = cmp.Or(err, proto.Unmarshal(row, link))
		}
		if err != nil {
			return err
		}
		if position := l.Order.position(key, link, visits); ok && position > after {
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
	beyond := idRange{"\x7f", "\xff"} // the HTTP API refuses such aliases, but the machine accepts them
	switch domain {
	case "":
		return []idRange{{"", schema.BoundMark}, beyond}
	case schema.DefaultDomain:
		return []idRange{{"", schema.DomainMark}, beyond}
	}
	return []idRange{{schema.LinkID(domain, ""), schema.LinkID(domain, "\xff")}}
}
