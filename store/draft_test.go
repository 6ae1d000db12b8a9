package store

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// draftOf returns a Draft with a link for each key.
func draftOf(db *DB, keys ...string) *Draft {
	return check.Must(db.NewDraft(func(put putFunc) (err error) {
		for _, key := range keys {
			err = errors.Join(err, put(Links, []byte(key), []byte("x")))
		}
		return err
	}))
}

func TestChainCoversTheRowsOfADraft(t *testing.T) {
	switched := func(edit func(*Draft), keys ...string) (Applied, [32]byte) {
		db := openFS(t, vfs.NewMem())
		defer func() { check.NoError(t, db.Close()) }()
		d := draftOf(db, keys...)
		edit(d)
		b := half(t, db)
		defer b.Close()
		check.NoError(t, b.Switch(5, 1, d), d.Close())
		return digestOf(t, db)
	}
	at, rows := switched(func(*Draft) {}, "a", "b")
	editedAt, edited := switched(func(d *Draft) {
		d.Put(Links, []byte("b"), make([]byte, draftBatch))
		check.NoError(t, d.Settle())
		d.Put(Links, []byte("b"), []byte("y"))
		d.Put(Links, []byte("b"), []byte("x"))
		d.Delete(Links, []byte("c"))
		d.Delete(Links, []byte("c"))
	}, "a", "c")
	if at != editedAt || rows != edited {
		t.Errorf("the same rows: %x at %v, and %x at %v", rows, at, edited, editedAt)
	}
	if other, _ := switched(func(d *Draft) { d.Put(Links, []byte("b"), nil) }, "a", "b"); other == at {
		t.Error("other rows have the same chain")
	}
}

// A power loss before any write of a Draft or its switch leaves the old or the new state.
func TestCrashDuringSwitch(t *testing.T) {
	crashDuring(t, func(db *DB, b *Batch, index uint64) error {
		d := draftOf(db, "a")
		d.Put(Links, []byte("b"), nil)
		return b.Switch(index, 1, d)
	})
}

func TestTracker(t *testing.T) {
	db := openFS(t, vfs.NewMem())
	defer func() { check.NoError(t, db.Close()) }()
	tracker, view, err := db.Track(Links)
	check.NoError(t, err, view.Close())
	defer tracker.Close()
	commit(t, db, 1, func(b *Batch) {
		b.Put(Links, []byte("put"), nil)
		b.Add(Links, []byte("added"), nil)
		b.Delete(Links, []byte("deleted"))
		b.Put(Meta, []byte("other"), nil)
	})
	for _, want := range [][]string{{"added", "deleted", "put"}, nil} {
		view, changes, err := tracker.Next()
		check.NoError(t, err, view.Close())
		if !slices.Equal(changes.Keys(Links), want) || changes.Len() != len(want) {
			t.Errorf("%v, want %v", changes, want)
		}
	}
	check.Must(db.Restore(bytes.NewReader(streamOf(t, db))))
	if _, _, err := tracker.Next(); !errors.Is(err, ErrLostTrack) {
		t.Errorf("after a Restore: got %v, want ErrLostTrack", err)
	}
}

// A failed Pebble instance in which a writer is stuck cannot be closed, and so keeps the lock of its directory.
func TestADraftFollowsOneThatWasAbandoned(t *testing.T) {
	db := openFS(t, vfs.NewMem())
	defer func() { check.NoError(t, db.Close()) }()
	first := draftOf(db, "a")
	abandoned := first.s
	abandoned.failure.set(errors.New("disk full"))
	abandoned.inPebble.Add(1)
	check.NoError(t, first.Close())
	defer abandoned.pdb.Close()
	second, err := db.NewDraft(func(putFunc) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	check.NoError(t, second.Close())
}

// The store fails while a write is still running. The same process must be able to open the directory again.
func TestASlowWriteDoesNotKeepAFailedStateOpen(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		fsys := vfs.NewMem()
		db := openFS(t, fsys)
		s := db.current.Load()
		check.Error(t, s.guard(func() error {
			s.failure.set(errors.New("disk full"))
			time.Sleep(stuckAfter / 2)
			return nil
		}))
		check.Error(t, db.Close())

		check.NoError(t, openFS(t, fsys).Close())
	})
}
