package raftlog

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/kgs-cluster/kgs/cluster/internal/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/wal"
)

// The directory of the log has one of two formats:
//
//	1  FileName is a bbolt file (commit 87b1e59).
//	2  The directory dirName contains a write-ahead log, and FileName this note. Older programs
//	   take the note for a damaged log, so they refuse to start without the entries that they
//	   would not find.
const (
	FileName = "raft.db"
	dirName  = "log"
	note     = "The raft log is in the directory log. Only newer versions of kgs can read it.\n"
)

// OpenFile opens the log in a directory. It creates one if there is none.
func OpenFile(dir string) (Log, error) {
	if err := disk.MakeDir(vfs.Default, dir); err != nil {
		return nil, err
	}
	format, err := formatOf(dir)
	if err != nil {
		return nil, err
	}
	if format == 1 {
		return openBolt(dir)
	}
	log, err := openWAL(dir)
	if err != nil {
		return nil, err
	}
	if err := writeNote(dir); err != nil { // again, in case that the one that Move wrote is not on the disk yet
		return nil, errors.Join(err, log.Close())
	}
	return log, nil
}

// formatOf returns the format of the log; 0 if there is none, or if its creation was interrupted.
func formatOf(dir string) (int, error) {
	file, err := os.Open(filepath.Join(dir, FileName))
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer file.Close()
	head, err := io.ReadAll(io.LimitReader(file, int64(len(note))))
	switch {
	case err != nil || len(head) == 0: // bbolt creates an empty file first
		return 0, err
	case string(head) == note:
		return 2, nil
	}
	return 1, nil
}

func writeNote(dir string) error {
	return disk.ReplaceFile(vfs.Default, filepath.Join(dir, FileName), []byte(note))
}

func openWAL(dir string) (*wal.Log, error) { return OpenWAL(vfs.Default, dir, 0) }

// OpenWAL opens or creates the write-ahead log of a directory in any file system. See wal.OpenSized
// for segmentSize.
func OpenWAL(files vfs.FS, dir string, segmentSize int64) (*wal.Log, error) {
	path := filepath.Join(dir, dirName)
	if err := disk.MakeDir(files, path); err != nil {
		return nil, err
	}
	log, err := wal.OpenSized(files, path, segmentSize)
	if errors.Is(err, wal.ErrDamaged) {
		return nil, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return log, err
}

// moveBytes is about the size of the batches in which Move copies the entries.
const moveBytes = 4 << 20

// Move changes a log of format 1 to format 2. If it fails or is interrupted, the log has not changed.
// After it, older programs cannot use the log. room returns an error if there is no space for that many bytes.
func Move(dir string, room func(bytes int64) error) error {
	if format, err := formatOf(dir); format != 1 || err != nil {
		return err
	}
	if err := os.RemoveAll(filepath.Join(dir, dirName)); err != nil { // of an earlier try
		return err
	}
	from, err := openBolt(dir)
	if err != nil {
		return err
	}
	to, err := openWAL(dir)
	if err != nil {
		return errors.Join(err, from.Close())
	}
	if err := errors.Join(copyLog(from, to, room), from.Close(), to.Close()); err != nil {
		return errors.Join(err, os.RemoveAll(filepath.Join(dir, dirName)))
	}
	return writeNote(dir)
}

func copyLog(from Log, to *wal.Log, room func(int64) error) error {
	for _, key := range [][]byte{CurrentTermKey, VoteTermKey, CommittedKey} {
		value, err := from.GetUint64(key)
		if err == nil {
			err = to.SetUint64(key, value)
		}
		if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
			return err
		}
	}
	candidate, err := from.Get(voteCandidateKey)
	if err == nil {
		err = to.Set(voteCandidateKey, candidate)
	}
	if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return err
	}
	first, err1 := from.FirstIndex()
	last, err2 := from.LastIndex()
	if err := errors.Join(err1, err2); err != nil || last == 0 {
		return err
	}
	var batch []*raft.Log
	size, total := 0, int64(0)
	for index := first; index <= last; index++ {
		entry := new(raft.Log)
		if err := from.GetLog(index, entry); err != nil {
			return fmt.Errorf("entry %d: %w", index, err)
		}
		batch = append(batch, entry)
		if size += len(entry.Data) + len(entry.Extensions); size < moveBytes && index < last {
			continue
		}
		total += int64(size)
		if err := room(total); err != nil {
			return err
		}
		if err := to.StoreLogs(batch); err != nil {
			return err
		}
		batch, size = nil, 0
	}
	return nil
}
