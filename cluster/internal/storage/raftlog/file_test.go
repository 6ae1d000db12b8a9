package raftlog

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog/logtest"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// oldLog creates a log of format 1.
func oldLog(t *testing.T) (dir, contents string) {
	t.Helper()
	dir = t.TempDir()
	log, err := openBolt(dir)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(
		log.StoreLogs(logtest.Batch(1, 9, 2)), log.DeleteRange(1, 6),
		log.SetUint64(CurrentTermKey, 5), log.SetUint64(VoteTermKey, 4), log.Set(voteCandidateKey, []byte("n2")),
		log.SetUint64(CommittedKey, 8),
	); err != nil {
		t.Fatal(err)
	}
	return dir, "7@2 8@2 9@2 " + state(t, log)
}

// state returns the stable values and closes the log.
func state(t *testing.T, log Log) string {
	t.Helper()
	term, err1 := log.GetUint64(CurrentTermKey)
	voted, err2 := log.GetUint64(VoteTermKey)
	candidate, err3 := log.Get(voteCandidateKey)
	committed, err4 := log.GetUint64(CommittedKey)
	if err := errors.Join(err1, err2, err3, err4, log.Close()); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("term %d, voted in %d for %s, committed %d", term, voted, candidate, committed)
}

func anyRoom(int64) error { return nil }

// A log that has no space twice keeps its format, before the disk is full.
func TestMoveNeedsRoom(t *testing.T) {
	dir, want := oldLog(t)
	check.ErrorIs(t, Move(dir, func(int64) error { return disk.ErrFull }), disk.ErrFull)
	if _, err := os.Stat(filepath.Join(dir, dirName)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the copy is still there: got %v, want ErrNotExist", err)
	}
	log, err := OpenFile(dir)
	if err != nil {
		t.Fatal(err)
	}
	if got := logtest.Contents(t, log) + state(t, log); got != want {
		t.Errorf("the log is %q, want %q", got, want)
	}
}

// The node goes on with the old log, whose end a new leader may delete. A copy would then seem to know more.
func TestAMoveThatFailsAtItsNoteLeavesNoCopy(t *testing.T) {
	dir, _ := oldLog(t)
	check.NoError(t, os.MkdirAll(filepath.Join(dir, FileName+".tmp", "in the way"), 0o700))
	if err := Move(dir, anyRoom); err == nil {
		t.Fatal("the note was written")
	}
	log := mustOpen(t, dir)
	check.NoError(t, log.DeleteRange(8, 9), log.StoreLog(logtest.Entry(8, 5, "x")), log.Close())
	if got := logtest.Contents(t, mustOpen(t, dir)); got != "7@2 8@5 " {
		t.Errorf(`the log is %q, want "7@2 8@5 "`, got)
	}
}

func TestMove(t *testing.T) {
	dir, want := oldLog(t)
	for range 2 { // the second time there is nothing to do
		if err := Move(dir, anyRoom); err != nil {
			t.Fatal(err)
		}
	}
	log, err := OpenFile(dir)
	if err != nil {
		t.Fatal(err)
	}
	if format := Format(log); format != 2 {
		t.Errorf("the log has format %d, want 2", format)
	}
	if got := logtest.Contents(t, log) + state(t, log); got != want {
		t.Errorf("the log is %q, want %q", got, want)
	}
	if db, err := bbolt.Open(filepath.Join(dir, FileName), 0, nil); err == nil {
		db.Close()
		t.Error("an older program would use the log")
	}
}

// If the process ends before the stub is written, the old log counts, and what was copied does not.
func TestInterruptedMove(t *testing.T) {
	dir, want := oldLog(t)
	old, err := os.ReadFile(filepath.Join(dir, FileName))
	if err != nil {
		t.Fatal(err)
	}
	if err := Move(dir, anyRoom); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, FileName), old, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, move := range []bool{false, true} {
		if move {
			if err := Move(dir, anyRoom); err != nil {
				t.Fatal(err)
			}
		}
		log, err := OpenFile(dir)
		if err != nil {
			t.Fatal(err)
		}
		if !move {
			if err := log.StoreLog(logtest.Entry(10, 3, "x")); err != nil {
				t.Fatal(err)
			}
			want = "7@2 8@2 9@2 10@3 " + want[len("7@2 8@2 9@2 "):]
			state(t, log)
			continue
		}
		if got := logtest.Contents(t, log) + state(t, log); got != want {
			t.Errorf("the log is %q, want %q", got, want)
		}
	}
}

// A node whose first start was interrupted anywhere starts again.
func TestInterruptedCreation(t *testing.T) {
	dir := t.TempDir()
	log, err := OpenFile(dir)
	if err != nil {
		t.Fatal(err)
	}
	log.Close()
	if err := os.Remove(filepath.Join(dir, FileName)); err != nil { // it is written last
		t.Fatal(err)
	}
	for range 2 {
		if log, err = OpenFile(dir); err != nil {
			t.Fatal(err)
		}
		last, _ := log.LastIndex()
		if err := errors.Join(log.StoreLog(logtest.Entry(last+1, 1, "x")), log.Close()); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Truncate(filepath.Join(dir, dirName, "0000000000000001.wal"), 10); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenFile(dir); !errors.Is(err, ErrCorrupt) {
		t.Errorf("a damaged log: got %v, want ErrCorrupt", err)
	}
}

func TestGuardedWAL(t *testing.T) {
	inner, err := OpenFile(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	log, stable, closeLog := Guard(inner, Config{}.withDefaults())
	if err := errors.Join(
		log.StoreLogs(logtest.Batch(1, 500, 1)), log.DeleteRange(1, 490), // a compaction
		log.DeleteRange(499, 500), log.StoreLogs([]*raft.Log{logtest.Entry(499, 2, "x")}), // another leader
	); err != nil {
		t.Fatal(err)
	}
	want := "491@1 492@1 493@1 494@1 495@1 496@1 497@1 498@1 499@2 "
	if got := logtest.Contents(t, log); got != want || logtest.Contents(t, inner) != want {
		t.Errorf("the log is %q, want %q", got, want)
	}
	if err := errors.Join(stable.SetUint64(VoteTermKey, 7), stable.Set(voteCandidateKey, []byte("n3"))); err != nil { // persistVote in raft.go
		t.Fatal(err)
	}
	term, err1 := inner.GetUint64(VoteTermKey)
	candidate, err2 := inner.Get(voteCandidateKey)
	if err := errors.Join(err1, err2); err != nil || term != 7 || string(candidate) != "n3" {
		t.Errorf(`the vote is %s in term %d, %v; want "n3", 7 and no error`, candidate, term, err)
	}
	if err := closeLog(); err != nil {
		t.Fatal(err)
	}
}
