package raftlog

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/wal"
)

// Convert converts the log in a directory to the given format, 2 or 3 (see layout.go). The log must be closed. A
// log that already has that format or a later one stays as it is. If Convert fails or is interrupted, the log keeps
// its content, in the old format or a newer one.
//
// The parameter room checks for disk space: it must return an error if the given number of bytes does not fit on
// the disk.
func Convert(dir string, format int, room func(bytes int64) error) error {
	if err := Move(dir, room); err != nil || format < 3 {
		return err
	}
	log, err := openStore(dir)
	if err != nil {
		return err
	}
	return errors.Join(log.pair(dir), log.Close())
}

// moveBytes is about the size of the batches of CopyEntries.
const moveBytes = 4 << 20

// Move changes a log of format 1 to format 2. If it fails or is interrupted, the log has not changed. After
// it, older releases cannot use the log. room returns an error if there is no space for that many bytes.
func Move(dir string, room func(bytes int64) error) error {
	found, err := findTraces(vfs.Default, dir)
	if err != nil || !found.bolt {
		return err
	}

	from, err := openFirstFormat(dir, found)
	if err != nil {
		return err
	}

	path := filepath.Join(dir, dirName)
	if err := os.RemoveAll(path); err != nil { // of an earlier try
		return errors.Join(err, from.Close())
	}

	to, err := openWAL(vfs.Default, dir, 0)
	if err != nil {
		return errors.Join(err, from.Close())
	}
	if err := errors.Join(copyLog(from, to, room), from.Close(), to.Close()); err != nil {
		return errors.Join(err, os.RemoveAll(path))
	}

	if err = writeStub(dir); err != nil {
		// The node goes on with the old log, unless the stub has replaced it. A stale copy could pass for a
		// newer log.
		if found, unknown := findTraces(vfs.Default, dir); unknown == nil && found.bolt {
			err = errors.Join(err, os.RemoveAll(path))
		}
	}
	return err
}

func copyLog(from Log, to *wal.Log, room func(int64) error) error {
	for _, key := range [][]byte{CurrentTermKey, VoteTermKey, CommittedKey, OutvotedKey} {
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
	return CopyEntries(from, to, first, last, room)
}

// CopyEntries copies the entries from first to last in batches. Before each batch, it calls
// room with the size of all batches so far.
func CopyEntries(from, to raft.LogStore, first, last uint64, room func(bytes int64) error) error {
	var batch []*raft.Log
	size, total := 0, int64(0)
	for index := first; index <= last; index++ {
		entry := new(raft.Log)
		if err := from.GetLog(index, entry); err != nil {
			return fmt.Errorf("entry %d: %w", index, err)
		}

		batch = append(batch, entry)
		size += len(entry.Data) + len(entry.Extensions)
		if size < moveBytes && index < last {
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
