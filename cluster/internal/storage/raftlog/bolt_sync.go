package raftlog

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"sync"
	"syscall"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/wal"
)

// boltLog is raft's log in a bbolt file, made safe against failed syncs.
//
// A bbolt file has two meta pages, each of which points to a version of the data. Commits overwrite the two in
// turn, so the previous version survives a crash. A commit first syncs its data pages, and then its meta page.
//
// If that second sync fails, the new meta page may not be on the disk. bbolt continues from it anyway (rollback in
// its tx.go), and soon overwrites the pages of the previous version. A power loss would then leave no valid
// version, and destroy the whole log. So boltLog refuses all further writes, and the node stops. The next process
// writes the meta pages again before it uses the file (syncMetaPages).
//
// There is one exception: if the sync failed only for lack of disk space, the node keeps running, and boltLog
// writes the meta pages again before its next write.
type boltLog struct {
	Log
	path string

	mu        sync.Mutex
	failed    error  // if set, nothing more is written
	metaPages []byte // to write before anything else; nil: none
}

func (l *boltLog) write(do func() error) error {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.failed != nil {
		return l.failed
	}

	if l.metaPages != nil {
		if err := l.recordFailure(writeMetaPages(l.path, l.metaPages)); err != nil {
			return err
		}
		l.metaPages = nil
	}

	err := do()
	if !isSync(err) {
		return err
	}

	metaPages, unread := readMetaPages(l.path) // immediately, while they are still in the page cache
	if unread != nil {
		return l.recordFailure(unread)
	}

	l.metaPages = metaPages
	return l.recordFailure(err)
}

// recordFailure records a failure, unless its cause is a full disk.
func (l *boltLog) recordFailure(err error) error {
	if err != nil && !disk.IsFull(err) {
		l.failed = fmt.Errorf("%w: %w", wal.ErrNotSynced, err)
		return l.failed
	}
	return err
}

// isSync reports whether err is from a failed sync of bbolt. It calls fdatasync itself, and
// package os for everything else.
func isSync(err error) bool {
	if _, bare := err.(syscall.Errno); bare {
		return true
	}
	var of *fs.PathError
	return errors.As(err, &of) && of.Op == "sync" // on platforms without fdatasync
}

// syncMetaPages makes sure that the meta pages are on the disk as read. The pages that they refer
// to are: they were synced before.
func syncMetaPages(path string) error {
	if skipsSyncs() {
		return nil
	}

	metaPages, err := readMetaPages(path)
	if err != nil {
		return err
	}
	return writeMetaPages(path, metaPages)
}

func readMetaPages(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	size, err := boltPageSize(file)
	if err != nil {
		return nil, err
	}
	metaPages := make([]byte, 2*size)
	_, err = io.ReadFull(file, metaPages)
	return metaPages, err
}

func writeMetaPages(path string, metaPages []byte) error {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(metaPages, 0)
	return errors.Join(err, file.Sync(), file.Close())
}

// StoreLog stores an entry.
func (l *boltLog) StoreLog(entry *raft.Log) error {
	return l.write(func() error { return l.Log.StoreLog(entry) })
}

// StoreLogs stores entries.
func (l *boltLog) StoreLogs(entries []*raft.Log) error {
	return l.write(func() error { return l.Log.StoreLogs(entries) })
}

// DeleteRange deletes the entries from first to last.
func (l *boltLog) DeleteRange(first, last uint64) error {
	return l.write(func() error { return l.Log.DeleteRange(first, last) })
}

// Set stores a value.
func (l *boltLog) Set(key, value []byte) error {
	return l.write(func() error { return l.Log.Set(key, value) })
}

// SetUint64 stores a number.
func (l *boltLog) SetUint64(key []byte, value uint64) error {
	return l.write(func() error { return l.Log.SetUint64(key, value) })
}
