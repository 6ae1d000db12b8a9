package restore

import (
	"bytes"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// reusingReader has one row in used_keys. Each Get overwrites the previous value, as the store may do.
type reusingReader struct {
	schema.Reader
	used, last []byte
}

func (r *reusingReader) Get(t store.Table, _ []byte) ([]byte, bool) {
	clear(r.last)
	if t != store.UsedKeys {
		return nil, false
	}
	r.last = bytes.Clone(r.used)
	return r.last, true
}

func TestALeaseIsHeldAlthoughTheStoreReusesItsMemory(t *testing.T) {
	db, err := store.Open(store.Options{Dir: "state", FS: vfs.NewMem()})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	rows, err := db.NewDraft(func(putFunc) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	key := schema.PositionKey(1, 10)
	lease, err := schema.Marshal(&pb.Used{To: 20, Purpose: pb.Purpose_LEASE})
	if err != nil {
		t.Fatal(err)
	}
	e := &edit{
		draft: &draft{rows: rows, holds: true, burned: map[uint32]*burnedSpace{1: {burnLimit: 100}}},
		plan:  &plan{now: current{rows: &reusingReader{used: lease}}},
	}
	e.followUsed(store.UsedKeys, key)
	if held, _ := rows.Get(store.HeldKeys, key); !bytes.Equal(held, lease) || !e.ok() {
		t.Errorf("holds %x, want %x; error: %v", held, lease, e.err)
	}
}
