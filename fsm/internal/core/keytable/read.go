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
	Lengths map[string][]spacerow.Length // by name, from the shortest keys to the longest
	Folding spacerow.Folding
	Speller spacerow.Speller

	byID       map[uint32]spacerow.Length
	blocklists map[*keyspace.Permutation]*keyspace.Blocklist
	formats    []*pb.Keyspace // the rows, reduced to id, name and key format
	obstacles  sync.Map       // caches the results of Obstacles, by keyspace.Space
}

// Publish makes the current key spaces visible to readers.
func (t *Tables) Publish() {
	if t.readers != nil {
		return
	}

	p := &Spaces{
		Lengths:    make(map[string][]spacerow.Length, len(t.lengths)),
		Folding:    t.folding,
		byID:       map[uint32]spacerow.Length{},
		blocklists: map[*keyspace.Permutation]*keyspace.Blocklist{},
	}

	var perms []*keyspace.Permutation
	for _, s := range t.spaces {
		if !s.row.Standalone { // its keys are only looked up by its name
			perms = append(perms, s.perm)
		}

		row, length := s.row, s.length()
		p.Lengths[row.Name] = append(p.Lengths[row.Name], length)
		p.byID[row.Id], p.blocklists[s.perm] = length, s.blocklist
		p.formats = append(p.formats, &pb.Keyspace{
			Id:              row.Id,
			Name:            row.Name,
			Alphabet:        row.Alphabet,
			Length:          row.Length,
			Prefix:          row.Prefix,
			Check:           row.Check,
			CaseInsensitive: row.CaseInsensitive,
			Standalone:      row.Standalone,
		})
	}

	p.Speller = spacerow.NewSpeller(perms, spacerow.NewIndex(perms))
	t.readers = p
	t.published.Store(p)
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

// Blocklist returns the blocklist of the key space that has this permutation.
func (s *Spaces) Blocklist(perm *keyspace.Permutation) *keyspace.Blocklist { return s.blocklists[perm] }

// Obstacles returns the key spaces that keep another one from growing, because they overlap
// with its next length. last is the row of its last length.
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

// HasLink reports whether a key has a link in any domain. used is the key's row of used_keys,
// or nil. Usually the mark of markBound names the domain. HasLink only searches all domains if
// the mark names none, or the key may be an alias.
func HasLink(rows schema.Reader, id uint32, key string, used *pb.Used, domains iter.Seq[string]) (has bool, err error) {
	read := func(t store.Table, key []byte, row proto.Message) {
		err = cmp.Or(err, schema.ReadRow(rows, t, key, row))
	}
	in := func(domain string) bool {
		value, ok := rows.Get(store.Links, []byte(schema.LinkID(domain, key)))
		if !ok {
			return false
		}
		link := &pb.Link{}
		err = cmp.Or(err, proto.Unmarshal(value, link))
		return link.DeletedAt == 0
	}

	mark, space := &pb.Link{}, &pb.Keyspace{}
	read(store.Links, []byte(schema.BoundMark+key), mark)
	read(store.Keyspaces, schema.SpaceKey(id), space)
	has = in("") || mark.Title != "" && in(mark.Title)
	alias := used.GetPurpose() == pb.Purpose_ALIAS || used.GetPurpose() == pb.Purpose_BLOCKED || space.ClaimFrom != ""
	if !has && (alias || mark.DeletedAt != 0 && mark.Title == "") {
		for domain := range domains {
			if has = in(domain); has {
				break
			}
		}
	}

	return has, cmp.Or(err, rows.Err())
}

// Lookup returns the row of used_keys for a position of the length with this id. If there is
// none, it reports whether the position is unused.
func Lookup(view *store.View, id uint32, pos uint64) (used *pb.Used, unused bool, err error) {
	if used, err = viewUsed(view, id, pos); used != nil || err != nil {
		return used, false, err
	}
	key, value, ok, err := view.Floor(store.UnusedKeys, schema.SpaceKey(id), schema.PositionKey(id, pos))
	run, _, ok := schema.UnusedRow(key, value, ok)
	return nil, ok && run.Contains(pos), err
}

func viewUsed(view *store.View, id uint32, pos uint64) (*pb.Used, error) {
	key, value, ok, err := view.Floor(store.UsedKeys, schema.SpaceKey(id), schema.PositionKey(id, pos))
	if run, row, ok := schema.UsedRow(key, value, ok); ok && run.Contains(pos) {
		return row, nil
	}
	return nil, err
}
