package raftlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/wal"
)

// Remains is what is still readable of a log.
type Remains struct {
	Entries []raft.Log // those that keep has chosen, in ascending order; there may be gaps
	Last    uint64     // index of the last entry, chosen or not
	Term    uint64     // the stored term, or 0 if it is lost
	Ends    bool       // nothing suggests that there were entries after Last

	AfterDamage []uint64 // the indexes of the entries that directly follow something unreadable
}

// DropReplaced drops the entries that a received snapshot has replaced, like Truncate. The entry at the
// snapshot's index must have been chosen.
func (r *Remains) DropReplaced(snapshot Position) {
	conflicts := func(e raft.Log) bool { return e.Index == snapshot.Index && e.Term != snapshot.Term }
	if !slices.ContainsFunc(r.Entries, conflicts) {
		return
	}

	r.Entries = slices.DeleteFunc(r.Entries, func(e raft.Log) bool {
		return e.Index <= snapshot.Index || e.Term < snapshot.Term
	})
}

// Salvage reads as much as it can of the closed log in a directory, whichever of its files are
// damaged or missing.
func Salvage(dir string, keep func(*raft.Log) bool) (Remains, error) {
	found, err := findTraces(vfs.Default, dir)
	if err != nil {
		return Remains{}, err
	}

	if found.bolt {
		log, err := openFirstFormat(dir, found)
		if err == nil {
			remains, err := salvageBolt(log, keep)
			return remains, errors.Join(err, log.Close())
		}
		if !errors.Is(err, ErrCorrupt) {
			return Remains{}, err
		}
	}

	seen, err := readLastWrite(vfs.Default, filepath.Join(dir, lastWriteName))
	if err != nil {
		return Remains{}, err
	}

	last, err := readBallot(filepath.Join(dir, ballotName))
	if err != nil && !errors.Is(err, ErrCorrupt) {
		return Remains{}, err
	}
	if last == nil {
		last = &ballot{}
	}
	if seen.Batch < last.Progress.Batch {
		seen = last.Progress
	}

	read, err := wal.Salvage(vfs.Default, filepath.Join(dir, dirName), seen.Log, keep)
	if err != nil {
		return Remains{}, err
	}

	remains := Remains{Entries: read.Entries, Last: read.Last, AfterDamage: read.AfterDamage}
	// Beside a bbolt file, the write-ahead log may be a partial copy.
	remains.Ends = !read.Open && !found.bolt && (seen == progress{} || seen.Log == read.ID && seen.Batch <= read.Batch)
	for _, values := range []map[string][]byte{read.Values, last.Values} {
		if term := values[string(CurrentTermKey)]; len(term) == 8 {
			remains.Term = max(remains.Term, binary.LittleEndian.Uint64(term))
		}
	}
	return remains, nil
}

// Configuration is raft.DecodeConfiguration, but returns ErrCorrupt where that panics.
func Configuration(entry *raft.Log) (config raft.Configuration, err error) {
	defer func() {
		if fault := recover(); fault != nil {
			err = fmt.Errorf("%w: entry %d: %v", ErrCorrupt, entry.Index, fault)
		}
	}()
	return raft.DecodeConfiguration(entry.Data), nil
}

func salvageBolt(log Log, keep func(*raft.Log) bool) (Remains, error) {
	first, err1 := log.FirstIndex()
	last, err2 := log.LastIndex()
	if err := errors.Join(err1, err2); err != nil {
		return Remains{}, err
	}

	remains := Remains{Last: last, Ends: true}      // opening has read the last entry
	remains.Term, _ = log.GetUint64(CurrentTermKey) // 0 after an error
	for index := max(first, 1); index <= last; index++ {
		var entry raft.Log
		if log.GetLog(index, &entry) == nil && entry.Index == index && keep(&entry) {
			remains.Entries = append(remains.Entries, entry)
		}
	}
	return remains, nil
}
