package store

import (
	"errors"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// smallDisk has space for a limited number of bytes. A write that exceeds it is written partially.
type smallDisk struct {
	vfs.FS
	mu   sync.Mutex
	room int
}

func (d *smallDisk) grow(bytes int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.room += bytes
}

// exhaust takes all space away. A compaction may be writing meanwhile.
func (d *smallDisk) exhaust() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.room = 0
}

func (d *smallDisk) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := d.FS.Create(name, c)
	return &smallDiskFile{f, d}, err
}

type smallDiskFile struct {
	vfs.File
	disk *smallDisk
}

func (f *smallDiskFile) Write(p []byte) (int, error) {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	fits := min(len(p), f.disk.room)
	f.disk.room -= fits
	n, err := f.File.Write(p[:fits])
	if err == nil && fits < len(p) {
		err = syscall.ENOSPC
	}
	return n, err
}

// Flushes, compactions and manifest writes wait for space on a full disk, byte by byte if necessary. The
// resulting state is the same as without waits.
func TestWritesWaitForRoom(t *testing.T) {
	mem := vfs.NewMem()
	disk := &smallDisk{FS: mem, room: 1 << 20}
	o := smallOptions(disk)
	var waits atomic.Int64
	o.AwaitRoom = func(err error) bool {
		if !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("AwaitRoom was called after %v, want syscall.ENOSPC", err)
		}
		disk.grow(777)
		return waits.Add(1) < 100_000 // a write that always starts over would never finish
	}
	db, err := Open(o)
	check.NoError(t, err)
	disk.exhaust()
	ref := openFS(t, vfs.NewMem())
	entries := orShort[uint64](10, 1) // in each round
	for i := range uint64(200) {
		for _, db := range []*DB{db, ref} {
			fill(t, db, entries*i+1, entries*(i+1))
			if i%20 == 19 {
				check.NoError(t, db.Flush())
			}
		}
	}
	check.NoError(t, db.Close())
	if waits.Load() == 0 {
		t.Error("the disk was never full")
	}
	db = openFS(t, mem)
	at, got := digestOf(t, db)
	if wantAt, want := digestOf(t, ref); at != wantAt || got != want {
		t.Errorf("%x at %v, want %x at %v", got, at, want, wantAt)
	}
	check.NoError(t, db.Close(), ref.Close())
}

// If AwaitRoom returns false, as it does during a shutdown, the write fails.
func TestWaitingForRoomEnds(t *testing.T) {
	disk := &smallDisk{FS: vfs.NewMem(), room: 1 << 20}
	waited, fatal := make(chan struct{}), make(chan error, 1)
	closing := make(chan struct{})
	o := smallOptions(disk)
	o.OnFatal = func(err error) { fatal <- err }
	notify := sync.OnceFunc(func() { close(waited) }) // several writes may wait
	o.AwaitRoom = func(error) bool {
		notify()
		<-closing
		return false
	}
	db, err := Open(o)
	check.NoError(t, err)
	disk.exhaust()
	fill(t, db, 1, 10)
	flushed := make(chan error, 1)
	go func() { flushed <- db.Flush() }()
	<-waited
	if value, ok, err := db.Get(UsedKeys, key64(3)); !ok || err != nil {
		t.Errorf("Get while a flush waits: %x %v %v; want true and no error", value, ok, err)
	}
	close(closing)
	for _, err := range []error{<-flushed, <-fatal, db.Close()} {
		if !errors.Is(err, ErrFailed) || !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("got %v, want ErrFailed and syscall.ENOSPC", err)
		}
	}
}

// A Replace on a full disk starts over once there is space, with the same result.
func TestReplaceWaitsForRoom(t *testing.T) {
	disk := &smallDisk{FS: vfs.NewMem(), room: 1 << 20}
	o := smallOptions(disk)
	var waits atomic.Int64 // compactions of the old state wait too
	o.AwaitRoom = func(error) bool {
		n := int(waits.Add(1))
		disk.grow(n * 5000) // each attempt uses it up
		return n < 1000
	}
	db, err := Open(o)
	check.NoError(t, err)
	ref := openFS(t, vfs.NewMem())
	for i, db := range []*DB{db, ref} {
		fill(t, db, 1, 200)
		check.NoError(t, db.Flush())
		if i == 0 {
			disk.exhaust()
		}
		b := half(t, db)
		check.NoError(t, b.Replace(300, 1, keepLinks(b)))
		b.Close()
	}
	at, got := digestOf(t, db)
	if wantAt, want := digestOf(t, ref); at != wantAt || got != want {
		t.Errorf("%x at %v, want %x at %v", got, at, want, wantAt)
	}
	if waits.Load() == 0 {
		t.Error("the disk was never full")
	}
	check.NoError(t, db.Close(), ref.Close())
	if states := check.Must(listStates(disk, o.Dir)); len(states) != 1 {
		t.Errorf("the failed attempts have left states: got %v, want 1 state", states)
	}
}
