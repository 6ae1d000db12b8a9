package raftlog

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"
	bbolterrors "go.etcd.io/bbolt/errors"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
)

// lockWait is how long to wait for another process that uses the file. It applies twice: to the
// check and to the use.
const lockWait = 400 * time.Millisecond

// openBolt opens a log of format 1.
func openBolt(dir string) (*boltLog, error) {
	if err := disk.MakeDir(vfs.Default, dir); err != nil {
		return nil, err
	}
	return openBoltFile(filepath.Join(dir, FileName))
}

// openBoltFile opens or creates a store of raft-boltdb.
//
// A damaged file would make bbolt panic, so openBoltFile first checks the file's whole B+tree with checkBoltTree.
// The check adds little time: it reads page headers and keys, but not the log entries, and bbolt itself walks the
// same tree at each open to find free pages.
func openBoltFile(path string) (*boltLog, error) {
	if err := viewBolt(path, func(*bbolt.Tx) error { return syncMetaPages(path) }); err != nil {
		return nil, err
	}

	db, err := raftboltdb.New(raftboltdb.Options{Path: path, BoltOptions: boltOptions(), NoSync: skipsSyncs()})
	if err != nil {
		return nil, openError(path, err)
	}
	if err := checkEnds(db); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w: %w", path, ErrCorrupt, err), db.Close())
	}
	if err := disk.SyncDir(vfs.Default, filepath.Dir(path)); err != nil { // bbolt syncs the file, but not its directory entry
		return nil, errors.Join(err, db.Close())
	}

	return &boltLog{Log: db, path: path}, nil
}

// boltOptions disables the sync of the free list, which bbolt rebuilds at open instead. Writing
// it would make every commit permanently slower after a burst of writes.
func boltOptions() *bbolt.Options {
	return &bbolt.Options{
		Timeout:        lockWait,
		NoFreelistSync: true,
		FreelistType:   bbolt.FreelistMapType,
		NoGrowSync:     skipsSyncs(),
	}
}

// skipsSyncs reports whether bbolt should skip its syncs. That is so only in tests that have replaced the default
// file system with one that does not sync (test/support/fastdisk). bbolt bypasses that file system and opens its
// files itself, so it needs an option of its own.
func skipsSyncs() bool {
	files, ok := vfs.Default.(interface{ SkipsSyncs() bool })
	return ok && files.SkipsSyncs()
}

func openError(path string, err error) error {
	switch {
	case errors.Is(err, bbolterrors.ErrTimeout):
		return fmt.Errorf("%s is in use by another process: stop that process, or choose another data directory", path)
	case errors.Is(err, bbolterrors.ErrInvalid), errors.Is(err, bbolterrors.ErrChecksum), errors.Is(err, bbolterrors.ErrVersionMismatch),
		errors.Is(err, bbolterrors.ErrIncompatibleValue): // a bucket that is no longer a bucket
		return fmt.Errorf("%s: %w: %w", path, ErrCorrupt, err)
	}
	return fmt.Errorf("open %s: %w", path, err)
}

// viewBolt checks that bbolt can use the file without a panic, and then calls view, unless the
// file is missing or empty. Unlike raft-boltdb, it commits nothing.
func viewBolt(path string, view func(*bbolt.Tx) error) error {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0 {
		return nil
	}
	if err != nil {
		return err
	}
	if err := checkBoltSize(path, info.Size()); err != nil {
		return err
	}

	options := boltOptions()
	options.ReadOnly = true // takes bbolt's lock without searching for free pages
	db, err := bbolt.Open(path, 0, options)
	if err != nil {
		return openError(path, err)
	}

	err = checkError(path, checkBoltTree(path))
	if err == nil {
		err = db.View(view)
	}
	return errors.Join(err, db.Close())
}

// checkError turns a bad page into ErrCorrupt. A failed open, stat or mmap says nothing about the
// content of the file. nil stays nil.
func checkError(path string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errBadPage):
		return fmt.Errorf("%s: %w: %w", path, ErrCorrupt, err)
	}
	return fmt.Errorf("check %s: %w", path, err)
}

// checkBoltSize refuses a file that is too short for bbolt to read its meta pages.
func checkBoltSize(path string, size int64) error {
	metaPages, err := readMetaPages(path)
	if size < 2*int64(len(metaPages)) { // a new file has four pages
		return fmt.Errorf("%s: %w: it has only %d bytes", path, ErrCorrupt, size)
	}
	return checkError(path, err)
}

// checkEnds decodes the first and the last entry.
func checkEnds(db *raftboltdb.BoltStore) error {
	first, err := db.FirstIndex()
	if err != nil {
		return err
	}

	last, err := db.LastIndex()
	if err != nil {
		return err
	}

	for _, index := range []uint64{first, last} {
		if index == 0 {
			continue
		}
		var entry raft.Log
		if err := db.GetLog(index, &entry); err != nil {
			return fmt.Errorf("entry %d: %w", index, err)
		}
		if entry.Index != index {
			return fmt.Errorf("entry %d contains index %d", index, entry.Index)
		}
	}

	return nil
}
