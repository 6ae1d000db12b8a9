package keytable

import (
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/spacerow"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Spaces is an immutable copy of the key spaces, without their counters.
type Spaces struct {
	Lengths map[string][]Length // by name, from the shortest keys to the longest
	Folding spacerow.Folding
}

// Length is one length of a key space.
type Length struct {
	ID        uint32
	Perm      *keyspace.Permutation
	Blocklist *keyspace.Blocklist
}

// Publish makes the current key spaces visible to readers.
func (t *Tables) Publish() {
	p := &Spaces{make(map[string][]Length, len(t.lengths)), t.folding}
	for _, s := range t.spaces {
		p.Lengths[s.row.Name] = append(p.Lengths[s.row.Name], Length{s.row.Id, s.perm, s.list})
	}
	t.published.Store(p)
}

// Published returns the key spaces for readers.
func (t *Tables) Published() *Spaces { return t.published.Load() }

// permutation returns the permutation of the length with this id, or nil.
func (s *Spaces) permutation(id uint32) *keyspace.Permutation {
	for _, lengths := range s.Lengths {
		for _, l := range lengths {
			if l.ID == id {
				return l.Perm
			}
		}
	}
	return nil
}

// Lookup returns the row of used_keys for a position of the length with this id. If there is none, it reports
// whether the position is unused.
func Lookup(view *store.View, id uint32, pos uint64) (used *pb.Used, unused bool, err error) {
	if used, err = viewUsed(view, id, pos); used != nil || err != nil {
		return used, false, err
	}
	key, value, ok, err := view.Floor(store.UnusedKeys, schema.SpaceKey(id), schema.PositionKey(id, pos))
	run, _, ok := schema.UnusedRow(key, value, ok)
	return nil, ok && run.Contains(pos), err
}

func viewUsed(view *store.View, id uint32, pos uint64) (*pb.Used, error) {
	k, v, ok, err := view.Floor(store.UsedKeys, schema.SpaceKey(id), schema.PositionKey(id, pos))
	if err != nil {
		return nil, err
	}
	run, row, ok := schema.UsedRow(k, v, ok)
	if !ok || !run.Contains(pos) {
		return nil, nil
	}
	return row, nil
}
