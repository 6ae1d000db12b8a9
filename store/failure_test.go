package store

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// failingStore returns a store with 20 flushed entries and faults to arm. fatal receives the errors passed
// to OnFatal.
func failingStore(t *testing.T) (mem *vfs.MemFS, inj *faults, db *DB, fatal chan error) {
	mem = vfs.NewCrashableMem()
	inj = &faults{}
	fatal = make(chan error, 10)
	o := smallOptions(errorfs.Wrap(mem, inj))
	o.OnFatal = func(err error) { fatal <- err }
	o.Logger = newTestLog(t)
	db, err := Open(o)
	check.NoError(t, err)
	fill(t, db, 1, 20)
	compact(t, db) // or a late compaction could get the fault that is meant for a flush
	return mem, inj, db, fatal
}

// stopped fails unless the store rejects writes with want, still reads, and has called OnFatal once.
func stopped(t *testing.T, db *DB, fatal chan error, want error) {
	t.Helper()
	for name, err := range map[string]error{"OnFatal": <-fatal, "Flush": db.Flush(), "Commit": commitErr(db, 1000)} {
		if !errors.Is(err, ErrFailed) || !errors.Is(err, want) {
			t.Fatalf("%s: got %v, want ErrFailed and %v", name, err, want)
		}
	}
	if _, err := db.Restore(bytes.NewReader(nil)); !errors.Is(err, ErrFailed) {
		t.Errorf("Restore: got %v, want ErrFailed", err)
	}
	if value, ok, err := db.Get(UsedKeys, key64(3)); !ok || err != nil || len(value) != 8 {
		t.Errorf("Get: got %x %v %v; want ok = true, len(value) = 8 and no error", value, ok, err)
	}
	v, err := db.View()
	check.NoError(t, err)
	check.Must(v.Digest())
	check.NoError(t, v.Close())
	if len(fatal) != 0 {
		t.Errorf("OnFatal was called again: %v", <-fatal)
	}
}

func commitErr(db *DB, index uint64) error {
	b := db.NewBatch()
	defer b.Close()
	fillEntry(b, index)
	b.EndEntry(index, 1)
	return b.Commit()
}

func TestFlushOnFullDisk(t *testing.T) {
	mem, inj, db, fatal := failingStore(t)
	fill(t, db, 21, 30)
	inj.arm(1, false, syscall.ENOSPC)
	if err := db.Flush(); !errors.Is(err, ErrFailed) || !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("got %v, want ErrFailed and syscall.ENOSPC", err)
	}
	inj.arm(0, false, nil) // space again, but too late for this DB: it has reported the error and must not write any more
	stopped(t, db, fatal, syscall.ENOSPC)
	if err := db.Close(); !errors.Is(err, ErrFailed) {
		t.Errorf("Close: got %v, want ErrFailed", err)
	}
	db = openFS(t, mem)
	if a := db.Applied(); a.Index != 20 {
		t.Errorf("reopened at %+v, the last good flush was at 20; want Index = 20", a)
	}
	fill(t, db, 21, 25)
	check.NoError(t, db.Close())
}

// Without a call of Flush: a flush by Pebble itself fails, and Commit must not block forever.
func TestCommitOnFullDisk(t *testing.T) {
	mem, inj, db, fatal := failingStore(t)
	inj.arm(1, false, syscall.ENOSPC)
	var err error
	for i := uint64(21); err == nil; i++ {
		b := db.NewBatch()
		b.Put(Links, key64(i), make([]byte, 50<<10))
		b.EndEntry(i, 1)
		err = b.Commit()
		b.Close()
		if i > 1000 {
			t.Fatalf("Commit accepted 50 MB with memtables of 256 KiB and a full disk: got %d, want at most 1000",
				i)
		}
	}
	if !errors.Is(err, ErrFailed) || !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("got %v, want ErrFailed and syscall.ENOSPC", err)
	}
	stopped(t, db, fatal, syscall.ENOSPC)
	after := mem.CrashClone(vfs.CrashCloneCfg{})
	if err := db.Close(); !errors.Is(err, ErrFailed) {
		t.Errorf("Close: got %v, want ErrFailed", err)
	}
	db = openFS(t, after)
	if a := db.Applied(); a.Index != 20 {
		t.Errorf("reopened at %+v, want Index = 20", a)
	}
	check.NoError(t, db.Close())
}

// Each write or sync of a flush fails in turn, and the following ones would succeed again, as after a
// failed fsync. Flush may return nil only if the data is durable. The next Open must find a state from the
// history, at least as new as the last successful flush.
func TestFlushWithOneFailedWrite(t *testing.T) {
	ref := openFS(t, vfs.NewMem())
	want := map[uint64][32]byte{}
	for i := uint64(1); i <= 40; i++ {
		fill(t, ref, i, i)
		_, want[i] = digestOf(t, ref)
	}
	check.NoError(t, ref.Close())

	failed := 0
	for at := 1; ; at++ {
		mem, inj, db, _ := failingStore(t)
		fill(t, db, 21, 30)
		inj.arm(at, true, syscall.EIO)
		first := db.Flush()
		again := commitErr(db, 31)
		if again == nil {
			again = db.Flush()
		}
		hit, op := inj.hit()
		if first != nil && !errors.Is(again, ErrFailed) {
			t.Fatalf("failed at %d (%s): %v, but the next flush returned %v", at, op, first, again)
		}
		if first != nil {
			failed++
		}
		_ = db.Close()
		for _, percent := range orShort([]int{0, 50, 100}, []int{50}) {
			after := openFS(t, crash(mem, percent, uint64(at)))
			a, digest := digestOf(t, after)
			if digest != want[a.Index] || a.Index < 20 || first == nil && a.Index < 30 {
				t.Fatalf("failed at %d (%s): %v, %v; reopened at %d", at, op, first, again, a.Index)
			}
			check.NoError(t, after.Close())
		}
		if !hit {
			break
		}
	}
	if failed < 4 {
		t.Errorf("only %d writes of a flush failed, want at least 4", failed)
	}
}

// A damaged block is found when it is read. The error tells the operator what to do, and the store stops
// accepting writes.
func TestDamagedTable(t *testing.T) {
	dir, fatal := t.TempDir(), make(chan error, 10)
	o := Options{Dir: dir, OnFatal: func(err error) { fatal <- err }, CacheBytes: 1 << 20, MemTableBytes: 256 << 10}
	db := check.Must(Open(o))
	for i := uint64(1); i <= 2000; i++ {
		commit(t, db, i, func(b *Batch) { b.Put(Links, key64(i*0x9E3779B97F4A7C15), bytes.Repeat(key64(i*i*i), 10)) })
	}
	compact(t, db) // so that no compaction replaces the files
	check.NoError(t, db.Close())
	db = check.Must(Open(o)) // open before the damage: Pebble's background reads might find it during Open
	tables := check.Must(filepath.Glob(filepath.Join(dir, "state-*", "*.sst")))
	for _, path := range tables {
		f := check.Must(os.OpenFile(path, os.O_RDWR, 0))
		for at := check.Must(f.Stat()).Size() / 4; at < check.Must(f.Stat()).Size()/2; at += 512 {
			b := make([]byte, 1)
			check.Must(f.ReadAt(b, at))
			b[0] ^= 0x40
			check.Must(f.WriteAt(b, at))
		}
		check.NoError(t, f.Close())
	}
	v := check.Must(db.View())
	_, err := v.Digest()
	if !errors.Is(err, ErrCorrupt) {
		t.Errorf("Digest: got %v, want ErrCorrupt", err)
	}
	check.NoError(t, v.Close())
	if err := db.Scan(Links, nil, nil, func(_, _ []byte) bool { return true }); !errors.Is(err, ErrCorrupt) {
		t.Errorf("Scan: got %v, want ErrCorrupt", err)
	}
	if err := <-fatal; !errors.Is(err, ErrFailed) || !errors.Is(err, ErrCorrupt) {
		t.Errorf("OnFatal: got %v, want ErrFailed and ErrCorrupt", err)
	}
	_ = db.Close()
}
