package raftlog

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog/logtest"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// testDisk is full when the test says so, or after a write found no space.
type testDisk struct {
	full   atomic.Bool
	closes context.Context
}

func (d *testDisk) Admit(entries []*raft.Log) error {
	if d.full.Load() && slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Type == raft.LogCommand }) {
		return disk.ErrFull
	}
	return nil
}

func (d *testDisk) NoteFull() { d.full.Store(true) }

func (d *testDisk) Await(error) bool {
	d.NoteFull()
	time.Sleep(disk.RetryInterval)
	return d.closes.Err() == nil
}

// onDisk gives the log a disk of limited size.
func (g *guardUnderTest) onDisk(t *testing.T) *testDisk {
	disk := &testDisk{closes: t.Context()}
	g.cfg.Disk, g.watch.cfg.Disk = disk, disk
	return disk
}

func TestLogRefusesOnACompletelyFullDisk(t *testing.T) {
	g := newGuardUnderTest()
	space := g.onDisk(t)
	if err := g.StoreLogs([]*raft.Log{logtest.Entry(1, 1, "a"), logtest.Entry(2, 1, "b")}); err != nil {
		t.Fatal(err)
	}
	space.full.Store(true)
	if err := g.DeleteRange(2, 2); err != nil { // like a follower before it stores the leader's entries
		t.Fatal(err)
	}
	check.ErrorIs(t, g.StoreLogs([]*raft.Log{logtest.Entry(2, 2, "c")}), disk.ErrFull)
	if got := logtest.Contents(t, g); got != "1@1 2@1 " {
		t.Errorf(`after a refusal: got %s, want "1@1 2@1 "`, got)
	}
	if g.heard() != "[]" {
		t.Errorf(`a full disk is no stall: got %s, want "[]"`, g.heard())
	}
	space.full.Store(false)
	if err := errors.Join(g.DeleteRange(2, 2), g.StoreLogs([]*raft.Log{logtest.Entry(2, 2, "c")})); err != nil {
		t.Fatal(err)
	}
	if got := logtest.Contents(t, g); got != "1@1 2@2 " {
		t.Errorf(`with room again: got %s, want "1@1 2@2 "`, got)
	}
}

// A write that fails for lack of space is rolled back, even if the rollback has to wait for
// space. It counts as a full disk, not as a stall that a restart could fix.
func TestLogWriteFindsNoRoom(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		g := newGuardUnderTest()
		disk := g.onDisk(t)
		if err := g.StoreLogs([]*raft.Log{logtest.Entry(1, 1, "a"), logtest.Entry(2, 1, "b")}); err != nil {
			t.Fatal(err)
		}
		if err := g.DeleteRange(2, 2); err != nil {
			t.Fatal(err)
		}
		g.inner.Always(&logtest.Fault{Full: true})
		check.ErrorIs(t, g.StoreLogs([]*raft.Log{logtest.Entry(2, 2, "c")}), ErrStalled)
		if got := logtest.Contents(t, g); got != "1@1 2@1 " {
			t.Errorf(`during the rollback: got %s, want "1@1 2@1 "`, got)
		}
		if !disk.full.Load() {
			t.Error("the disk is not known to be full")
		}
		time.Sleep(10 * time.Minute)
		synctest.Wait()
		if g.heard() != "[stall]" {
			t.Errorf(`heard %s, want "[stall]"`, g.heard())
		}
		g.inner.Always(nil)
		time.Sleep(time.Second)
		synctest.Wait()
		if got := logtest.Contents(t, g); got != "1@1 2@1 " || g.heard() != "[stall recover]" {
			t.Errorf(`rolled back: %s, heard %s; want "1@1 2@1 " and "[stall recover]"`,
				got, g.heard())
		}
	})
}

func TestStableWaitsForRoom(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		g := newGuardUnderTest()
		g.onDisk(t)
		inner := &logtest.Stable{StableStore: raft.NewInmemStore()}
		inner.Full.Store(10_000) // for a quarter of an hour
		stable := &guardedStable{inner, g.watch, g.cfg.Disk}
		if err := stable.SetUint64([]byte("term"), 7); err != nil {
			t.Fatal(err)
		}
		if term, err := inner.GetUint64([]byte("term")); term != 7 || err != nil {
			t.Errorf("got %d, %v; want 7 and no error", term, err)
		}
		if g.heard() != "[]" {
			t.Errorf(`heard %s, want "[]"`, g.heard())
		}
	})
}

// An error would make raft panic, and success would be false.
func TestStableWaitEndsWithTheNode(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		ctx, closing := context.WithCancel(t.Context())
		inner := &logtest.Stable{StableStore: raft.NewInmemStore()}
		inner.Full.Store(-1)
		stable := &guardedStable{inner, newGuardUnderTest().watch, &testDisk{closes: ctx}}
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			t.Error("returned", stable.SetUint64([]byte("term"), 7))
		}()
		time.Sleep(time.Minute)
		select {
		case <-ended:
			t.Error("ended before the node")
		default:
		}
		closing()
		<-ended
	})
}
