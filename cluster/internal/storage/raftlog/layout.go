package raftlog

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/wal"
)

// The directory of the log has one of three formats:
//
//	1  The file FileName is a bbolt file with the entries, the term and the vote.
//	2  The directory dirName contains a write-ahead log with the entries, the term and the vote. FileName
//	   is only a stub. Programs that only know format 1 mistake the stub for a damaged log, and refuse to start.
//	3  Like 2, but the term and the vote are in the bbolt file ballotName (ballot.go). A record in the
//	   write-ahead log says so. Programs that only know format 2 refuse to start when they read that record.
//
// Formats 2 and 3 may have a last-write file, lastWriteName (last_write.go).
//
// The stub is a short text file, and its text must never change. If release 0.2.0 were started on a directory whose
// stub has any other text, that release would delete the write-ahead log.
const (
	FileName      = "raft.db"
	dirName       = "log"
	ballotName    = "vote.db"
	lastWriteName = "last-write"
	stub          = "The raft log is in the directory log. Only newer versions of kgs can read it.\n"
)

// maxStub tells a stub, even a damaged one, from a bbolt file, which has at least four pages.
const maxStub = 1 << 10

// traces says which files a directory has. An empty file or directory counts as none.
type traces struct {
	bolt, stub                  bool // what FileName is
	entries, ballots, lastWrite bool
}

func (t traces) any() bool { return t != traces{} }

func findTraces(files vfs.FS, dir string) (found traces, err error) {
	found.entries, err = wal.Exists(files, filepath.Join(dir, dirName))
	size := func(name string) int64 {
		info, failed := files.Stat(filepath.Join(dir, name))
		if failed == nil {
			return info.Size()
		}
		if !errors.Is(failed, fs.ErrNotExist) {
			err = errors.Join(err, failed)
		}
		return 0
	}

	first := size(FileName)
	found.bolt, found.stub = first > maxStub, first > 0 && first <= maxStub
	found.ballots, found.lastWrite = size(ballotName) > 0, size(lastWriteName) > 0
	return found, err
}

// Exists reports whether a directory contains any part of a log. If not, OpenFile would create one.
func Exists(dir string) (bool, error) {
	found, err := findTraces(vfs.Default, dir)
	return found.any(), err
}

// writeStub makes sure that the stub is on the disk. It replaces a damaged one, which held no data.
func writeStub(dir string) error {
	path := filepath.Join(dir, FileName)
	if info, err := os.Stat(path); err == nil && info.Size() == int64(len(stub)) {
		if text, err := os.ReadFile(path); err == nil && string(text) == stub {
			return disk.SyncDir(vfs.Default, dir) // the process that renamed it may have ended before this
		}
	}
	return disk.ReplaceFile(vfs.Default, path, []byte(stub))
}
