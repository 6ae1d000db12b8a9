package linktable

import (
	"github.com/kgs-cluster/kgs/fsm/internal/core/keytable"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/changelog"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/domains"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/linkcache"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/lists"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/urlindex"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/visittable"
	"github.com/kgs-cluster/kgs/fsm/internal/shortener/webhooks"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Parts are the other parts of the state machine that a change of a link affects.
type Parts struct {
	Keys     *keytable.Tables
	Domains  *domains.Table
	Webhooks *webhooks.Table
	Visits   *visittable.Ledger
	Journal  *visittable.Journal
	Indexes  *lists.Indexes
	Changes  *changelog.Log
	Cache    *linkcache.Cache
}

// Table writes the links.
type Table struct {
	tx     *txn.Txn
	parts  Parts
	owners owners
	urls   urlindex.Index
}

// New returns a Table that writes to tx. Call Load before anything else.
func New(tx *txn.Txn, parts Parts) *Table { return &Table{tx: tx, parts: parts} }

// Load reads the number of links of each owner.
func (t *Table) Load(db *store.DB) error { return t.owners.load(db) }

// StartEntry resets the work that one log entry may spend on the URL index.
func (t *Table) StartEntry() { t.urls = urlindex.ForEntry(t.tx) }

// EndEntry writes the rows of the owners that the entry has changed.
func (t *Table) EndEntry() { t.owners.write(t.tx) }

// BuildURLIndex adds the next links to the URL index.
func (t *Table) BuildURLIndex() *pb.Result { return t.urls.Build() }

// put writes a link's row or the tombstone that replaces it.
func (t *Table) put(kind changelog.Kind, key string, row *pb.Link) {
	var encoded []byte
	if kind == changelog.Created { // the cache has no tombstones
		encoded = t.tx.Add(store.Links, []byte(key), row)
	} else {
		t.parts.Cache.Forget(key)
		encoded = t.tx.Put(store.Links, []byte(key), row)
	}
	t.parts.Changes.Add(t.tx.Index, kind, key, encoded)
	t.parts.Webhooks.QueueChange(kind, key, encoded)
}

// storedKey returns the key under which a link is stored, given the key in a command.
func (t *Table) storedKey(key string) string {
	if t.parts.Keys.Folding().IsEmpty() || t.tx.Batch.Has(store.Links, []byte(key)) {
		return key
	}
	return t.parts.Keys.Folding().Canonical(key)
}
