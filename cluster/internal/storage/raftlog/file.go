package raftlog

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/wal"
)

// OpenFile opens the log in a directory. If the directory has none of the log's files, OpenFile creates a log of
// format 3 (see layout.go).
//
// OpenFile returns ErrCorrupt if one of the log's files is damaged, is missing, or has lost writes. Writes are
// numbered, so a loss shows when the files are compared: for example, the log ends with write 40, but the file
// last-write records that write 50 was on the disk. When it returns ErrCorrupt, OpenFile neither removes nor
// overwrites anything that the log has stored.
func OpenFile(dir string) (Log, error) {
	found, err := findTraces(vfs.Default, dir)
	switch {
	case err != nil:
		return nil, err
	case found.bolt:
		return openFirstFormat(dir, found)
	case found.any() && !found.entries:
		return nil, errMissing(filepath.Join(dir, dirName))
	}

	log, err := openStore(dir)
	if err != nil {
		return nil, err
	}

	err = writeStub(dir)
	if err == nil && !found.any() { // a crash before this leaves a log of format 2
		err = log.pair(dir)
	}
	if err != nil {
		return nil, errors.Join(err, log.Close())
	}
	return log, nil
}

// Format returns the format of a log that OpenFile has returned.
func Format(log Log) int {
	switch s, ok := log.(*store); {
	case !ok:
		return 1
	case s.ballots == nil:
		return 2
	}
	return 3
}

// openFirstFormat opens a log of format 1. A write-ahead log beside it is the copy of an
// interrupted Move, unless it knows more: then FileName was replaced, and is not the log.
func openFirstFormat(dir string, found traces) (Log, error) {
	log, err := openBolt(dir)
	if err != nil {
		return nil, err
	}

	replaced := found.ballots || found.lastWrite
	if found.entries && !replaced {
		if other, err := openWAL(vfs.Default, dir, 0); err == nil { // a copy that was being removed may have gaps
			copied, _ := other.LastIndex()
			last, err := log.LastIndex()
			if err := errors.Join(err, other.Close()); err != nil {
				return nil, errors.Join(err, log.Close())
			}
			replaced = copied > last
		}
	}

	if replaced {
		return nil, errors.Join(fmt.Errorf("%w: %s is older than the files beside it", ErrCorrupt, log.path), log.Close())
	}
	return log, nil
}

// openStore opens a log of format 2 or 3, or creates one of format 2.
func openStore(dir string) (*store, error) {
	s, seen, err := openEntries(vfs.Default, dir, 0)
	if err != nil {
		return nil, err
	}
	if err := s.openBallots(dir, seen); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// OpenWAL opens or creates a log of format 2, without the stub (layout.go), in any file system. bbolt only
// runs on that of the operating system. See wal.OpenSized for segmentSize.
func OpenWAL(files vfs.FS, dir string, segmentSize int64) (Log, error) {
	s, _, err := openEntries(files, dir, segmentSize)
	if err != nil {
		return nil, err
	}
	if s.Paired() {
		return nil, errors.Join(fmt.Errorf("term and vote are in %s: open the node with the default disk", filepath.Join(dir, ballotName)), s.Close())
	}
	return s, nil
}

// openEntries opens or creates the write-ahead log, and checks it against the last-write file, whose content
// it also returns.
func openEntries(files vfs.FS, dir string, segmentSize int64) (*store, progress, error) {
	path := filepath.Join(dir, lastWriteName)
	seen, err := readLastWrite(files, path)
	if err != nil {
		return nil, seen, err
	}

	exists, err := wal.Exists(files, filepath.Join(dir, dirName))
	if err != nil {
		return nil, seen, err
	}
	if !exists && seen != (progress{}) {
		return nil, seen, errMissing(filepath.Join(dir, dirName))
	}

	log, err := openWAL(files, dir, segmentSize)
	if err != nil {
		return nil, seen, err
	}

	s := &store{Log: log}
	if seen != (progress{}) {
		err = s.reaches(seen, path)
	}
	if err == nil {
		s.lastWrite, err = openLastWrite(files, path)
	}
	if err != nil {
		return nil, seen, errors.Join(err, log.Close())
	}

	return s, seen, nil
}

func openWAL(files vfs.FS, dir string, segmentSize int64) (*wal.Log, error) {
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

func errMissing(path string) error { return fmt.Errorf("%w: %s is missing or empty", ErrCorrupt, path) }
