package fsm

import (
	"github.com/kgs-cluster/kgs/fsm/internal/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/domains"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// All domains share the key tables. A leased key gets one link, in one domain. An alias takes its position out
// of circulation for all of them, but other domains can still have the same alias.

// markBound records that a key has a link outside the default domain.
func (m *Machine) markBound(key string) {
	m.tx.Put(store.Links, []byte(schema.BoundMark+key), &pb.Link{DeletedAt: 1})
	m.hasBoundMarks = true
}

// hadLink reports whether a key has or had a link in the default domain, or was passed to markBound.
func (m *Machine) hadLink(key []byte) bool {
	return m.tx.Batch.Has(store.Links, key) || m.hasBoundMarks && m.tx.Batch.Has(store.Links, append([]byte(schema.BoundMark), key...))
}

func viewHadLink(view *store.View, key string) (had bool, err error) {
	if _, had, err = view.Get(store.Links, []byte(key)); !had && err == nil {
		_, had, err = view.Get(store.Links, []byte(schema.BoundMark+key))
	}
	return had, err
}

// isShared reports whether an alias that is new in its domain can use a position that is already used. In a
// case-insensitive key space, the position may belong to an older spelling in the same domain, which no lookup
// would find. So the alias must exist in its canonical form.
func (m *Machine) isShared(s *space, used *pb.Used, alias string) bool {
	return m.tx.Uses(cmdset.Domains) && used.Purpose == pb.Purpose_ALIAS && (!s.row.CaseInsensitive || m.hadLink([]byte(alias)))
}

// hasLinkAnywhere reports whether a key has a link in any domain.
func (m *Machine) hasLinkAnywhere(view *store.View, key string) (has bool, err error) {
	has, err = viewHasLink(view, key)
	for name := range domains.Names(m.DomainSet()) {
		if has || err != nil {
			break
		}
		has, err = viewHasLink(view, LinkID(name, key))
	}
	return has, err
}

func (m *Machine) loadBoundMarks() error {
	m.hasBoundMarks = false
	return m.db.Scan(store.Links, []byte(schema.BoundMark), nil, func(_, _ []byte) bool {
		m.hasBoundMarks = true
		return false
	})
}
