package fsm

import (
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/codec"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/urlindex"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// These methods read the state after the last applied entry. The caller decides how fresh it
// has to be (see the read levels of package cluster).

// ClusterID returns the cluster's id, or "" before the cluster has been formed.
func (m *Machine) ClusterID() string {
	return m.published.Load().clusterID
}

// ReceiptSecret returns the secret that signs receipts.
func (m *Machine) ReceiptSecret() []byte {
	return m.published.Load().secret
}

// SignReceipt appends the signed receipt of owner to dst. A receipt with only leases from before command set 20
// keeps its former signature, so that the retry of a request gets the same answer across an upgrade.
func (m *Machine) SignReceipt(r Receipt, owner string, dst []byte) []byte {
	state := m.published.Load()
	isNew := func(g Grant) bool { return g.Lease > state.lastUnsplit }
	if state.version >= cmdset.EarlierReceipts && slices.ContainsFunc(r.Grants, isNew) {
		return r.SealSplit(owner, dst, state.secret)
	}
	return r.SealOwned(owner, dst, state.secret)
}

// Link returns the link with a key, even if the link has expired. It returns ErrLinkNotFound if the key never
// had a link, ErrLinkDeleted if somebody deleted the link, and ErrLinkExpired if kgs removed the link some
// time after it expired.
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

// loadLink reads a link from the store and adds it to the cache. version is the result of the
// cache's get.
func (m *Machine) loadLink(key string, link *pb.Link, version uint64) error {
	found, err := m.db.Use(store.Links, []byte(key), func(row []byte) error {
		err := proto.Unmarshal(row, link)
		if err == nil && link.DeletedAt == 0 {
			m.cache.Put([]byte(key), row, version)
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

	// The caller has its link. If the store finds damage in other rows, it reports that itself.
	_ = m.cache.ReadAhead(m.countLinks, m.scanLinks)
	return nil
}

// countLinks is a linkcache.Count.
func (m *Machine) countLinks() (uint64, error) {
	state, err := m.State()
	return state.Links, err
}

// scanLinks is a linkcache.Scan.
func (m *Machine) scanLinks(from []byte, visit func(key, row []byte) bool) error {
	return m.db.Scan(store.Links, from, nil, func(key, row []byte) bool {
		if !codec.IsLiveLink(row) {
			row = nil
		}
		return visit(key, row)
	})
}

// State returns the row with the cluster's counters and clock.
func (m *Machine) State() (*pb.ClusterState, error) {
	row := &pb.ClusterState{}
	return row, schema.GetRow(m.db, store.Meta, schema.StateKey, row)
}

// Position returns the last applied index and the hash chain there. The proposer puts them into
// an entry for the other replicas to compare.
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
func (m *Machine) LinkCacheLookups() (hits, misses uint64) {
	stats := m.cache.Stats()
	return stats.Hits, stats.Misses
}

// LinkCacheBytes returns the current size of the link cache.
func (m *Machine) LinkCacheBytes() int64 { return m.cache.Stats().Bytes }

// LimitLinkCache sets the size in bytes up to which the link cache grows; 0 means the default,
// 32 MiB.
func (m *Machine) LimitLinkCache(bytes int64) { m.cache.SetLimit(max(bytes, 0)) }

// Find is like Link. But if there has never been a link with this spelling of the key, it looks
// for the canonical form. Find also returns the key under which it found the link.
func (m *Machine) Find(key string) (at string, link *pb.Link, err error) {
	folding := m.keys.Published().Folding // load before the lookup: from then on, no link is created under another spelling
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
	if !m.published.Load().urlsIndexed {
		return true, nil
	}
	return urlindex.Has(m.db, url)
}
