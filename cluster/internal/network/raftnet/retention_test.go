package raftnet

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog/logtest"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// The log that follows a snapshot is retained while the snapshot is being sent, and for some
// time afterwards.
func TestLogIsKeptForASnapshotUnderWay(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		s := newRetention()
		log := retainingLog{raft.NewInmemStore(), s, func([]*raft.Log) {}, func(error) {}}
		check := func(when string, want uint64) {
			t.Helper()
			if first, err := log.FirstIndex(); err != nil || first != want {
				t.Errorf("%s: the log begins at %d, not %d (%v)", when, first, want, err)
			}
		}
		compact := func(last uint64) {
			t.Helper()
			first, err := log.FirstIndex()
			if err = errors.Join(err, log.DeleteRange(first, last)); err != nil {
				t.Fatal(err)
			}
		}
		if err := log.StoreLogs(logtest.Batch(1, 100, 1)); err != nil {
			t.Fatal(err)
		}
		compact(10)
		check("nothing under way", 11)
		endFirst := s.begin("a", 20, 0)
		endSecond := s.begin("b", 30, 0)
		compact(50)
		check("two under way", 20)
		endFirst()
		<-time.After(retainAfter)
		compact(50)
		check("the first has just arrived", 20)
		<-time.After(time.Second)
		compact(50)
		check("the first is long there", 30)
		endSecond()
		<-time.After(retainAfter + time.Second)
		compact(50)
		check("both are long there", 51)
	})
}

// The log that the node has acknowledged is released; the rest is retained.
func TestLogIsKeptWhileItIsSent(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		s := newRetention()
		log := retainingLog{raft.NewInmemStore(), s, func([]*raft.Log) {}, func(error) {}}
		if err := log.StoreLogs(logtest.Batch(1, 100, 1)); err != nil {
			t.Fatal(err)
		}
		end := s.begin("a", 20, 0)
		s.acknowledged("a", logtest.Batch(1, 30, 1)) // from before the snapshot
		if last := s.deletable(100); last != 19 {
			t.Errorf("up to %d may be deleted, want 19", last)
		}
		end()
		for sent := uint64(21); sent <= 70; sent += 10 {
			<-time.After(retainAfter - time.Second)
			s.acknowledged("a", logtest.Batch(sent, sent+9, 1))
			s.acknowledged("b", logtest.Batch(90, 99, 1))
			s.acknowledged("a", nil) // a heartbeat
			if last := s.deletable(100); last != sent+8 {
				t.Errorf("up to %d may be deleted, %d are there; want last = %d",
					last, sent+9, sent+8)
			}
		}
		<-time.After(retainAfter + time.Second)
		if last := s.deletable(100); last != 100 {
			t.Errorf("of a node that asks for nothing more only up to %d may be deleted, want 100",
				last)
		}
	})
}

// A log that outgrows the snapshot is released.
func TestLogIsNotKeptForEver(t *testing.T) {
	s := newRetention()
	log := retainingLog{raft.NewInmemStore(), s, func([]*raft.Log) {}, func(error) {}}
	if err := log.StoreLogs(logtest.Batch(1, 100, 1)); err != nil {
		t.Fatal(err)
	}
	end := s.begin("a", 20, MinRetained+1000)
	large := &raft.Log{Index: 101, Term: 1, Data: make([]byte, MinRetained+1000)}
	if err := log.StoreLogs([]*raft.Log{large}); err != nil {
		t.Fatal(err)
	}
	if last := s.deletable(50); last != 19 {
		t.Errorf("up to %d may be deleted, want 19", last)
	}
	if err := log.StoreLogs(logtest.Batch(102, 102, 1)); err != nil {
		t.Fatal(err)
	}
	if last := s.deletable(50); last != 50 {
		t.Errorf("with more in the log than in the snapshot only up to %d may be deleted, want 50",
			last)
	}
	if !s.busy("a") {
		t.Error("the snapshot is still on its way")
	}
	end()
	if s.busy("a") {
		t.Error("the snapshot has arrived")
	}
}

// Truncations by raft and after a snapshot from another node also apply to the retained log.
func TestKeptLogIsTruncated(t *testing.T) {
	s := newRetention()
	log := retainingLog{raft.NewInmemStore(), s, func([]*raft.Log) {}, func(error) {}}
	if err := log.StoreLogs(logtest.Batch(1, 100, 1)); err != nil {
		t.Fatal(err)
	}
	s.begin("a", 20, 0)
	if err := log.DeleteRange(60, 100); err != nil {
		t.Fatal(err)
	}
	if last, err := log.LastIndex(); err != nil || last != 59 {
		t.Errorf("the log ends at %d, %v; want 59 and no error", last, err)
	}
	if err := raftlog.Truncate(log.LogStore, raftlog.Position{Index: 40, Term: 2}); err != nil {
		t.Fatal(err)
	}
	if first, err := log.FirstIndex(); err != nil || first != 41 {
		t.Errorf("after a snapshot up to 40, the log begins at %d, %v; want 41 and no error",
			first, err)
	}
}
