package raftlog

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog/logtest"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// badSyncs is a disk that fails to sync the meta page of the next commit, and reports it.
type badSyncs struct{ next error }

func (d *badSyncs) open(dir string) (Log, error) {
	bolt, err := openBolt(dir)
	if err != nil {
		return nil, err
	}
	bolt.Log = badSyncsLog{bolt.Log, d}
	return bolt, nil
}

type badSyncsLog struct {
	Log
	disk *badSyncs
}

func (l badSyncsLog) StoreLogs(entries []*raft.Log) error {
	err := l.Log.StoreLogs(entries)
	if l.disk.next != nil {
		err, l.disk.next = l.disk.next, nil
	}
	return err
}

// The sync of a commit's meta page fails, and the power soon afterwards. The log is as it was
// before the commit: nothing that it needs was overwritten.
func TestLogAfterAFailedSync(t *testing.T) {
	dir, disk := t.TempDir(), &badSyncs{}
	path := filepath.Join(dir, FileName)
	dead := 0
	inner, err := disk.open(dir)
	if err != nil {
		t.Fatal(err)
	}
	log, stable, closeLog := Guard(inner, Config{OnDead: func(error) { dead++ }, RaftRuns: func() bool { return false }}.withDefaults())
	for i := range uint64(51) {
		if err := log.StoreLogs(logtest.Batch(10*i+1, 10*i+10, 1)); err != nil {
			t.Fatal(err)
		}
	}
	synced, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	disk.next = syscall.EIO
	check.ErrorIs(t, log.StoreLogs(logtest.Batch(511, 520, 1)), syscall.EIO)
	onDisk, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	copy(onDisk, synced[:2*os.Getpagesize()])
	if last, err := log.LastIndex(); last != 510 || err != nil {
		t.Errorf("raft sees entries up to %d, %v; want 510 and no error", last, err)
	}
	if log.StoreLog(logtest.Entry(511, 2, "")) == nil ||
		log.DeleteRange(1, 10) == nil ||
		stable.SetUint64([]byte("CurrentTerm"), 2) == nil ||
		dead == 0 {
		t.Errorf("the log still accepts writes; OnDead was called %d times", dead)
	}
	if err := closeLog(); err != nil {
		t.Error(err)
	}
	if err := os.WriteFile(path, onDisk, 0o600); err != nil {
		t.Fatal(err)
	}
	log, _, _ = mustOpenLog(t, dir)
	if got := logtest.Entries(t, log); len(got) != 510 {
		t.Errorf("%d entries after the power loss, want 510", len(got))
	}
}

// The log continues after a sync that failed for lack of space.
func TestLogAfterASyncWithoutRoom(t *testing.T) {
	dir, disk := t.TempDir(), &badSyncs{}
	log, err := disk.open(dir)
	if err != nil {
		t.Fatal(err)
	}
	disk.next = syscall.ENOSPC
	check.ErrorIs(t, log.StoreLogs(logtest.Batch(1, 10, 1)), syscall.ENOSPC)
	if err := errors.Join(log.DeleteRange(6, 10), log.Close()); err != nil {
		t.Fatal(err)
	}
	want := "1@1 2@1 3@1 4@1 5@1 "
	if log, _, _ := mustOpenLog(t, dir); logtest.Contents(t, log) != want {
		t.Errorf("got %q, want %q", logtest.Contents(t, log), want)
	}
}
