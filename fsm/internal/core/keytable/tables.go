package keytable

import (
	"cmp"
	"sync/atomic"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Tables applies the commands for keys and key spaces. It belongs to the applying goroutine,
// but any goroutine may call Published.
type Tables struct {
	tx *txn.Txn

	// setSpaces sets these together.
	spaces  []*space            // ordered by id
	lengths map[string][]*space // by name
	index   spacerow.Index      // finds the elements of spaces that may have a key
	folding spacerow.Folding
	readers *Spaces // the copy for readers; nil if Publish must make a new one

	// The background work that the current entry has done.
	moved   int  // runs moved out of quarantine, minus runs returned
	claimed bool // whether claimOncePerEntry has searched for aliases

	front front

	// Caches, which may differ between replicas.
	lastLease     leaseRow
	watched       []watchedRun
	hasBoundMarks bool // see markBound

	published atomic.Pointer[Spaces]
}

// space is one length of a key space, with its permutation.
type space struct {
	row       *pb.Keyspace
	perm      *keyspace.Permutation
	blocklist *keyspace.Blocklist
	dirty     bool // the current entry changed row

	first *space // the first length of the key space, which has the counts for all of them
	nth   int    // the number of shorter lengths
}

func (s *space) length() spacerow.Length {
	return spacerow.Length{
		ID:         s.row.Id,
		Perm:       s.perm,
		Blocklist:  s.blocklist,
		Redeemable: s.row.Redeemable,
		Standalone: s.row.Standalone,
		Restricted: s.row.Restricted,
	}
}

// leaseRow is a row of used_keys in memory.
type leaseRow struct {
	space *space
	run   keyspace.Run
	row   *pb.Used
}

// New returns Tables. Call Load before using them.
func New(tx *txn.Txn) *Tables { return &Tables{tx: tx} }

// Load reads the key spaces.
func (t *Tables) Load(db *store.DB) error {
	var spaces []*space
	err := schema.ScanRows(db, store.Keyspaces, func(_ []byte, row *pb.Keyspace) error {
		s, err := newSpace(row)
		spaces = append(spaces, s)
		return err
	})
	if err != nil {
		return err
	}

	t.setSpaces(spaces)
	t.front, t.lastLease = front{}, leaseRow{}
	t.watched, t.hasBoundMarks = nil, false
	return db.Scan(store.Links, []byte(schema.BoundMark), nil, func(_, _ []byte) bool {
		t.hasBoundMarks = true
		return false
	})
}

// StartEntry must be called before the commands of each entry.
func (t *Tables) StartEntry() { t.moved, t.claimed = 0, false }

// EndEntry writes the rows of the key spaces that the current entry has changed.
func (t *Tables) EndEntry() {
	t.closeFront()
	for _, s := range t.spaces {
		if s.dirty {
			t.tx.Put(store.Keyspaces, schema.SpaceKey(s.row.Id), s.row)
			s.dirty = false
		}
	}
}

// Folding returns the case-insensitive key spaces, including those that the current batch has
// added.
func (t *Tables) Folding() spacerow.Folding { return t.folding }

func newSpace(row *pb.Keyspace) (*space, error) {
	perm, err := spacerow.Permutation(row)
	if err != nil {
		return nil, err
	}
	return &space{row: row, perm: perm, blocklist: keyspace.NewBlocklist(row.Blocklist)}, nil
}

// lengthsOf returns the lengths of a key space; "" is the default one.
func (t *Tables) lengthsOf(name string) ([]*space, *pb.Result) {
	name = cmp.Or(name, spacerow.Default)
	if lengths := t.lengths[name]; lengths != nil {
		return lengths, nil
	}
	return nil, refusal.New(pb.Code_KEYSPACE_NOT_FOUND, "%q", name)
}

// lastLength returns the last length of a key space.
func (t *Tables) lastLength(name string) (*space, *pb.Result) {
	lengths, refused := t.lengthsOf(name)
	if refused != nil {
		return nil, refused
	}
	return lengths[len(lengths)-1], nil
}

// lengthFor returns the length of a key space whose keys are as long as key. If there is none,
// it returns the last length.
func (t *Tables) lengthFor(name, key string) (*space, *pb.Result) {
	lengths, refused := t.lengthsOf(name)
	if refused != nil {
		return nil, refused
	}
	for _, s := range lengths {
		if s.perm.Space().KeyLength() == len(key) {
			return s, nil
		}
	}
	return lengths[len(lengths)-1], nil
}

func spaceByID(spaces []*space, id uint32) *space {
	for _, s := range spaces {
		if s.row.Id == id {
			return s
		}
	}
	return nil
}

func rowsOf(spaces []*space) []*pb.Keyspace {
	rows := make([]*pb.Keyspace, len(spaces))
	for i, s := range spaces {
		rows[i] = s.row
	}
	return rows
}

// addSpace adds a new key space, or a new length of one.
func (t *Tables) addSpace(s *space) {
	t.tx.State.NextKeyspace++
	t.setSpaces(append(t.spaces, s))
	t.tx.Unpublished = true
	s.dirty = true
}

func (t *Tables) setSpaces(spaces []*space) {
	t.spaces, t.lengths, t.readers = spaces, map[string][]*space{}, nil
	perms := make([]*keyspace.Permutation, len(spaces))
	var linkable []*keyspace.Permutation
	for i, s := range spaces {
		perms[i] = s.perm
		if spacerow.HasLinks(s.row) {
			linkable = append(linkable, s.perm)
		}

		lengths := append(t.lengths[s.row.Name], s)
		t.lengths[s.row.Name] = lengths
		s.first, s.nth = lengths[0], len(lengths)-1
	}

	t.index, t.folding = spacerow.NewIndex(perms), spacerow.NewFolding(linkable)
}

// grantSpace returns the length to which a grant belongs, or nil.
func grantSpace(lengths []*space, g *pb.Grant) *space {
	if g.Space == 0 {
		return lengths[0]
	}
	return spaceByID(lengths, g.Space)
}
