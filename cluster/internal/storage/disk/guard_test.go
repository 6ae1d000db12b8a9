package disk

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// testDisk reports a free space that the test sets. Preallocated files reduce it.
type testDisk struct {
	vfs.FS
	total         int64
	free, ballast atomic.Int64 // the guard's goroutine reads them while the test changes them
}

const testReserve = 16 << 20 // of a disk of 64 MiB

func newTestDisk(free int64) *testDisk {
	d := &testDisk{FS: vfs.NewMem(), total: 4 * testReserve}
	d.free.Store(free)
	return d
}

func (d *testDisk) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{AvailBytes: uint64(d.free.Load()), TotalBytes: uint64(d.total)}, nil
}

func (d *testDisk) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := d.FS.Create(name, c)
	return testDiskFile{f, d}, err
}

func (d *testDisk) Remove(name string) error {
	d.free.Add(d.ballast.Swap(0))
	return d.FS.Remove(name)
}

type testDiskFile struct {
	vfs.File
	disk *testDisk
}

func (f testDiskFile) Preallocate(_, length int64) error {
	f.disk.free.Add(-length)
	f.disk.ballast.Add(length)
	return nil
}

// guardOn returns a guard of the disk that ends with the test, and its log.
func guardOn(t *testing.T, disk vfs.FS) (*Guard, *bytes.Buffer) {
	t.Helper()
	var log bytes.Buffer
	g, err := NewGuard(t.Context(), disk, "", "n1", hclog.New(&hclog.LoggerOptions{Output: &log}))
	if err != nil {
		t.Fatal(err)
	}
	return g, &log
}

func command(bytes int) []*raft.Log {
	return []*raft.Log{{Type: raft.LogCommand, Data: make([]byte, bytes)}}
}

func TestDiskLevels(t *testing.T) {
	disk := newTestDisk(4 * testReserve)
	g, log := guardOn(t, disk)
	ballast := ballastOf(testReserve)
	for _, step := range []struct {
		free int64 // in addition to the missing part of the ballast
		want level
	}{
		{3 * testReserve, levelRoomy}, {testReserve, levelRoomy}, {testReserve - 1, levelFull},
		{testReserve / 2, levelFull}, {testReserve/2 - 1, levelCompletelyFull}, {-ballast, levelCompletelyFull},
		{testReserve, levelFull}, {testReserve + testReserve/4 - 1, levelFull}, {testReserve + testReserve/4, levelRoomy},
		{0, levelCompletelyFull}, {3 * testReserve, levelRoomy},
	} {
		disk.free.Store(step.free + ballast)
		if got := g.measure(); got != step.want {
			t.Errorf("%d free: level %d, want %d", step.free, got, step.want)
		}
		if text, completelyFull := g.Fullness(); (text == "") != (step.want == levelRoomy) ||
			completelyFull != (step.want == levelCompletelyFull) {
			t.Errorf("%d free: %q, %v", step.free, text, completelyFull)
		}
	}
	if full, over := strings.Count(log.String(), "disk is full"), strings.Count(log.String(), "free disk space again"); full != 2 || over != 2 {
		t.Errorf("logged %d times that the disk is full, %d times that it has space again; want 2 and 2:\n%s",
			full, over, log)
	}
}

func TestDiskBallast(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		disk := newTestDisk(4 * testReserve)
		g, _ := guardOn(t, disk)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go g.Run(ctx)
		look := func() {
			time.Sleep(checkInterval + time.Millisecond)
			synctest.Wait()
		}
		look()
		if want := ballastOf(testReserve); disk.ballast.Load() != want {
			t.Fatalf("ballast of %d bytes, want %d", disk.ballast.Load(), want)
		}
		disk.free.Store(1000) // another program used the rest
		look()
		if disk.ballast.Load() != 0 || disk.free.Load() != 1000+ballastOf(testReserve) {
			t.Errorf("ballast of %d bytes on a full disk, %d free", disk.ballast.Load(), disk.free.Load())
		}
		look()
		if _, completelyFull := g.Fullness(); !completelyFull {
			t.Error("the ballast counts as free space")
		}
		disk.free.Store(2 * testReserve)
		look() // enough space again
		look()
		if disk.ballast.Load() == 0 {
			t.Error("no new ballast")
		}
	})
}

// The guard does not constantly retry on a file system that cannot preallocate.
func TestDiskWithoutBallast(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		disk := &unallocatable{testDisk: newTestDisk(4 * testReserve)}
		g, _ := guardOn(t, disk)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go g.Run(ctx)
		time.Sleep(2*ballastRetry + time.Second)
		synctest.Wait()
		if disk.asked != 3 {
			t.Errorf("asked %d times in two minutes, want 3", disk.asked)
		}
		if _, err := disk.Stat(ballastFile); err == nil {
			t.Error("an empty ballast stays")
		}
	})
}

type unallocatable struct {
	*testDisk
	asked int
}

func (d *unallocatable) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	d.asked++
	f, err := d.FS.Create(name, c)
	return unallocatableFile{f}, err
}

type unallocatableFile struct{ vfs.File }

func (unallocatableFile) Preallocate(int64, int64) error { return errors.ErrUnsupported }

func TestDiskAdmits(t *testing.T) {
	disk := newTestDisk(testReserve + ballastOf(testReserve))
	g, _ := guardOn(t, disk)
	if err := g.Admit(command(testReserve / 2)); err != nil {
		t.Errorf("down to half the reserve: %v", err)
	}
	if err := g.Admit(command(1)); !errors.Is(err, ErrFull) {
		t.Errorf("what was admitted between two looks does not count: got %v, want ErrFull", err)
	}
	if err := g.Admit([]*raft.Log{{Type: raft.LogNoop}, {Type: raft.LogBarrier}, {Type: raft.LogConfiguration, Data: make([]byte, 100)}}); err != nil {
		t.Errorf("raft's own entries: %v", err)
	}
	g.measure()
	if err := g.RoomFor(0); err != nil {
		t.Error(err)
	}
	want := "disk full on n1: 16777216 bytes free, needs 16777216"
	if err := g.RoomFor(1); !errors.Is(err, ErrFull) ||
		err.Error() != want {
		t.Errorf("got %v, want ErrFull and the error %q", err, want)
	}
	if err := g.Admit(command(1)); err != nil {
		t.Errorf("after a look: %v", err)
	}
}

// With a quota, or if another program has just filled the disk, the free space reported by the
// file system is not available.
func TestDiskNoRoomWhateverItSays(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		g, _ := guardOn(t, newTestDisk(4*testReserve))
		if !g.Await(errors.New("no space")) {
			t.Error("no retry")
		}
		if g.measure() != levelCompletelyFull || g.Admit(command(1)) == nil {
			t.Error("no longer full right after a write failed for lack of space")
		}
		time.Sleep(DoubtTime)
		if g.measure() != levelRoomy {
			t.Error("still full")
		}
	})
}

func TestDiskFullAtTheStart(t *testing.T) {
	start := func(disk *testDisk) error {
		_, err := NewGuard(t.Context(), disk, "", "n1", hclog.NewNullLogger())
		return err
	}
	check.ErrorIs(t, start(newTestDisk(testReserve/16-1)), ErrFull)
	disk := newTestDisk(0) // only the ballast of the previous start can provide space
	f, err := disk.Create(filepath.Join("", ballastFile), vfs.WriteCategoryUnspecified)
	if err == nil {
		disk.free.Add(ballastOf(testReserve))
		err = f.Preallocate(0, ballastOf(testReserve))
	}
	if err != nil || disk.free.Load() != 0 {
		t.Fatalf("got %v, %d; want no error and 0", err, disk.free.Load())
	}
	if err := start(disk); err != nil {
		t.Errorf("with a ballast to release: %v", err)
	}
}

// A file system that does not report its free space, such as an in-memory one, is never full.
func TestDiskUnknown(t *testing.T) {
	g, _ := guardOn(t, vfs.NewMem())
	if g.measure() != levelRoomy || g.Admit(command(1<<30)) != nil || g.RoomFor(1<<40) != nil {
		t.Error("full")
	}
	g.takeBallast()
	if names, err := g.fs.List(""); err != nil || len(names) > 0 {
		t.Errorf("got %q, %v; want no names and no error", names, err)
	}
}

// bbolt formats the error of a growing file with %s.
func TestNoRoomInATextAlone(t *testing.T) {
	grown := fmt.Errorf("file sync error: %s", &fs.PathError{Op: "sync", Path: "raft.db", Err: syscall.ENOSPC})
	if !IsFull(grown) || IsFull(errors.New("file sync error: input/output error")) || IsFull(nil) {
		t.Error("a full disk is mistaken for a failing one, or the other way round")
	}
}
