package fsm

import (
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/urlindex"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// These methods read the state after the last applied entry. The caller decides how fresh it has to be (see
// the read levels of package cluster).

// ClusterID returns the cluster's id, or "" before the cluster has been formed.
func (m *Machine) ClusterID() string {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.published.clusterID
}

// ReceiptSecret returns the secret that seals receipts.
func (m *Machine) ReceiptSecret() []byte {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.published.secret
}

// Space returns the permutation and the id of the last length of a key space; "" is the default key space.
func (m *Machine) Space(name string) (perm *keyspace.Permutation, id uint32, err error) {
	lengths, err := m.publishedLengths(name)
	if err != nil {
		return nil, 0, err
	}
	last := lengths[len(lengths)-1]
	return last.perm, last.id, nil
}

func (m *Machine) publishedLengths(name string) ([]publishedSpace, error) {
	if name == "" {
		name = DefaultKeyspace
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	if lengths := m.published.spaces[name]; lengths != nil {
		return lengths, nil
	}
	return nil, fmt.Errorf("%w: %q", ErrKeyspaceNotFound, name)
}

// GrantSpace returns the permutation and the id of one length of a key space. space is the Space field of a
// grant: the id of the length, or 0 for the first one.
func (m *Machine) GrantSpace(name string, space uint32) (perm *keyspace.Permutation, id uint32, err error) {
	lengths, err := m.publishedLengths(name)
	if err != nil {
		return nil, 0, err
	}
	for _, s := range lengths {
		if s.id == space || space == 0 {
			return s.perm, s.id, nil
		}
	}
	return nil, 0, fmt.Errorf("%w: %q, of another length", ErrKeyspaceNotFound, name)
}

// Locate returns the position of a key, and the length to which it belongs. space identifies the length like
// the Space field of a grant. ok is false if the string is not a key of the key space.
func (m *Machine) Locate(name, key string) (perm *keyspace.Permutation, space uint32, pos uint64, ok bool, err error) {
	lengths, err := m.publishedLengths(name)
	if err != nil {
		return nil, 0, 0, false, err
	}
	for i, s := range lengths {
		if pos, ok = s.perm.Position(key); ok {
			if i > 0 {
				space = s.id
			}
			return s.perm, space, pos, true, nil
		}
	}
	return nil, 0, 0, false, nil
}

// CountKeyspaces returns the number of key spaces.
func (m *Machine) CountKeyspaces() int {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return len(m.published.spaces)
}

// Blocklist returns the blocklist of the key space that has this permutation.
func (m *Machine) Blocklist(perm *keyspace.Permutation) *keyspace.Blocklist {
	m.mu.RLock()
	defer m.mu.RUnlock()
	for _, lengths := range m.published.spaces {
		for _, s := range lengths {
			if s.perm == perm {
				return s.list
			}
		}
	}
	return nil
}

// Link returns a link, even if it has expired. It returns ErrLinkNotFound if there has never been one,
// ErrLinkDeleted if it was deleted, and ErrLinkExpired if it was removed after it expired.
func (m *Machine) Link(key string) (*pb.Link, error) {
	link := &pb.Link{}
	found, version, err := m.cache.Get(key, link)
	if err == nil && !found {
		err = m.loadLink(key, link, version)
	}
	if err != nil {
		return nil, err
	}
	return link, nil
}

// loadLink reads a link from the store and adds it to the cache. version is the result of the cache's get.
func (m *Machine) loadLink(key string, link *pb.Link, version uint64) error {
	found, err := m.db.Use(store.Links, []byte(key), func(row []byte) error {
		err := proto.Unmarshal(row, link)
		if err == nil && link.DeletedAt == 0 {
			m.cache.Put(key, row, version)
		}
		return err
	})
	switch {
	case err != nil:
		return err
	case !found:
		return fmt.Errorf("%w: %s", ErrLinkNotFound, LinkName(key))
	case link.DeletedAt != 0 && link.ExpiresAt != 0:
		return fmt.Errorf("%w: %s", ErrLinkExpired, LinkName(key))
	case link.DeletedAt != 0:
		return fmt.Errorf("%w: %s", ErrLinkDeleted, LinkName(key))
	}
	return nil
}

// KeyState is the state of a key. Row is nil unless the key is used.
type KeyState struct {
	Keyspace string
	Key      string // in canonical form
	Position uint64
	Unused   bool
	Row      *pb.Used
	Link     bool // there is a link with this key
}

// Key returns the state of a key, or ErrNotInKeyspace if the string is not a key of the key space.
func (m *Machine) Key(space, key string) (KeyState, error) {
	if space == "" {
		space = DefaultKeyspace
	}
	lengths, err := m.publishedLengths(space)
	if err != nil {
		return KeyState{}, err
	}
	s := lengths[len(lengths)-1]
	for _, older := range lengths {
		if older.perm.Space().KeyLength() == len(key) {
			s = older
		}
	}
	id := s.id
	pos, ok := s.perm.Position(key)
	canonical, _ := s.perm.Canonical(key)
	if !ok {
		return KeyState{}, fmt.Errorf("%w: %s: %s", ErrNotInKeyspace, key, s.perm.Fault(key))
	}
	state := KeyState{Keyspace: space, Key: canonical, Position: pos}
	view, err := m.db.View() // a consistent view, because the key may be moving between tables
	if err != nil {
		return KeyState{}, err
	}
	defer view.Close()
	if state.Row, err = viewUsed(view, id, pos); err != nil {
		return KeyState{}, err
	}
	if state.Row == nil {
		k, v, ok, err := view.Floor(store.UnusedKeys, schema.SpaceKey(id), schema.PositionKey(id, pos))
		if err != nil {
			return KeyState{}, err
		}
		run, _, ok := schema.UnusedRow(k, v, ok)
		state.Unused = ok && run.Contains(pos)
	}
	state.Link, err = m.hasLinkAnywhere(view, canonical)
	return state, err
}

func viewHasLink(view *store.View, key string) (bool, error) {
	value, ok, err := view.Get(store.Links, []byte(key))
	if err != nil || !ok {
		return false, err
	}
	link := &pb.Link{}
	err = proto.Unmarshal(value, link)
	return err == nil && link.DeletedAt == 0, err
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

// Keyspaces returns the rows of all key spaces, including their secret permutation keys.
func (m *Machine) Keyspaces() ([]*pb.Keyspace, error) {
	var rows []*pb.Keyspace
	err := schema.ScanRows(m.db, store.Keyspaces, func(_ []byte, row *pb.Keyspace) error {
		rows = append(rows, row)
		return nil
	})
	return rows, err
}

// Lengths returns the rows of one key space, one for each of its lengths; "" is the default key space.
func (m *Machine) Lengths(name string) ([]*pb.Keyspace, error) {
	lengths, err := m.publishedLengths(name)
	if err != nil {
		return nil, err
	}
	rows := make([]*pb.Keyspace, len(lengths))
	for i, s := range lengths {
		rows[i] = &pb.Keyspace{}
		value, ok, err := m.db.Get(store.Keyspaces, schema.SpaceKey(s.id))
		if err == nil && !ok {
			err = fmt.Errorf("%w: %q", ErrKeyspaceNotFound, name)
		}
		if err == nil {
			err = proto.Unmarshal(value, rows[i])
		}
		if err != nil {
			return nil, err
		}
	}
	return rows, nil
}

// Keyspace returns the row of the last length of a key space; "" is the default one.
func (m *Machine) Keyspace(name string) (*pb.Keyspace, error) {
	rows, err := m.Lengths(name)
	if err != nil {
		return nil, err
	}
	return rows[len(rows)-1], nil
}

// Growth returns the reason why a key space cannot grow when all its keys have been generated, or nil if it
// can. last is the row of its last length, all is the result of Keyspaces.
func Growth(last *pb.Keyspace, all []*pb.Keyspace) error {
	return refusalError(spacerow.RefuseGrowth(last, all))
}

// KeyRow is a row of unused_keys (Used is nil) or of used_keys.
type KeyRow struct {
	keyspace.Run
	Used *pb.Used
}

// KeyRows returns up to limit rows of a key table, starting with the first run at or after position from. id
// is the id of the key space's row.
func (m *Machine) KeyRows(t store.Table, id uint32, from uint64, limit int) ([]KeyRow, error) {
	var rows []KeyRow
	err := m.db.Scan(t, schema.PositionKey(id, from), schema.SpaceKey(id+1), func(key, value []byte) bool {
		row := KeyRow{}
		if t == store.UsedKeys {
			row.Run, row.Used, _ = schema.UsedRow(key, value, true)
		} else {
			row.Run, _, _ = schema.UnusedRow(key, value, true)
		}
		rows = append(rows, row)
		return len(rows) < limit
	})
	return rows, err
}

// State returns the row with the cluster's counters and clock.
func (m *Machine) State() (*pb.ClusterState, error) {
	value, ok, err := m.db.Get(store.Meta, schema.StateKey)
	row := &pb.ClusterState{}
	if err != nil || !ok {
		return row, err
	}
	return row, proto.Unmarshal(value, row)
}

// Position returns the last applied index and the hash chain there. The proposer puts them into an entry for
// the other replicas to compare.
func (m *Machine) Position() (index, chain uint64) {
	applied := m.db.Applied()
	return applied.Index, applied.Chain
}

// Compared returns the number of entries for which this process has compared its hash
// chain with the proposer's.
func (m *Machine) Compared() uint64 { return m.compared.Load() }

// Digest returns the SHA-256 of the whole state and its log index. It scans all rows.
func (m *Machine) Digest() (index uint64, digest [32]byte, err error) {
	view, err := m.db.View()
	if err != nil {
		return 0, digest, err
	}
	defer view.Close()
	digest, err = view.Digest()
	return view.Applied().Index, digest, err
}

// LinkCacheLookups returns the number of hits and misses of the link cache.
func (m *Machine) LinkCacheLookups() (hits, misses uint64) { return m.cache.Lookups() }

// Find is like Link. But if there has never been a link with this spelling of the key, it looks for the
// canonical form. at is the key of the link found.
func (m *Machine) Find(key string) (at string, link *pb.Link, err error) {
	folding := *m.readFolding.Load() // load before the lookup: from then on, no link is created under another spelling
	link, err = m.Link(key)
	if errors.Is(err, ErrLinkNotFound) && !errors.Is(err, ErrLinkDeleted) {
		if canonical := folding.Canonical(key); canonical != key {
			link, err = m.Link(canonical)
			return canonical, link, err
		}
	}
	return key, link, err
}

// HasURL reports whether a link may have the URL.
func (m *Machine) HasURL(url string) (found bool, err error) {
	if !m.urlsIndexed.Load() {
		return true, nil
	}
	return urlindex.Has(m.db, url)
}
