package wal

import (
	"errors"
	"fmt"
	"io"
	"math"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// This file removes deleted entries from the disk. DeleteRange removes only whole segments, so the first segment can
// still have deleted entries before its live ones.
//
// EraseDeleted replaces that segment with a copy that lacks their records. The copy has the same name and all the same
// batches, with their numbers and stable values; some of them are just empty. So one rename switches to the copy, and
// the log is complete whichever file a crash leaves.

// EraseDeleted removes all entries before the first one from the files. Writes go on meanwhile. Only one call may run
// at a time.
func (l *Log) EraseDeleted() error {
	first, err := l.sealFirstSegment()
	if err != nil || first.segment == nil {
		return err
	}
	defer first.release()

	// The positions belong to the open file. After a rename that took effect despite an error, the path has a copy.
	data, err := io.ReadAll(io.NewSectionReader(first.file, 0, math.MaxUint32))
	if err != nil {
		return err
	}
	copied, removed, err := first.withoutDeleted(data, l.id)
	if err != nil {
		return fmt.Errorf("%s: %w", first.path, err)
	}

	tmp := first.path + ".tmp"
	file, err := l.writeCopy(tmp, copied)
	if err == nil {
		err = l.replaceSegment(first.segment, file, tmp, removed)
	}
	if err != nil {
		_ = l.fs.Remove(tmp) // if it exists; Open removes it too
	}
	return err
}

// sealedSegment is a segment to which the log no longer writes.
type sealedSegment struct {
	*segment
	liveFrom uint32 // the position of its first live entry
	nextPath string // of the following segment
}

// sealFirstSegment returns the segment of the first entry, and makes sure that later writes go to another one. The
// caller must release it. If the log is empty, no segment has any entries afterwards, and the result is zero.
func (l *Log) sealFirstSegment() (sealedSegment, error) {
	l.writing.Lock()
	defer l.writing.Unlock()

	if l.failed != nil {
		return sealedSegment{}, l.failed
	}
	if len(l.entries) == 0 || l.entries[0].segment == l.segments[len(l.segments)-1].ordinal {
		if err := l.beginSegment(); err != nil {
			return sealedSegment{}, err
		}
	}
	if err := l.removeSegments(); err != nil || len(l.entries) == 0 {
		return sealedSegment{}, err
	}

	l.segments[0].users.Add(1)
	return sealedSegment{l.segments[0], l.entries[0].at, l.segments[1].path}, nil
}

// beginSegment ends the last segment early. The caller holds writing.
func (l *Log) beginSegment() error {
	// The segment may end with a failed or torn write, which has the number of the next batch. A batch in the same
	// place must replace that write, or the number would be in two segments.
	if l.doubtful || l.remains > 0 {
		if err := l.append(l.newBatch(0)); err != nil {
			return err
		}
	}

	// If this attempt fails, the next write begins the segment.
	l.end = max(l.end, l.size)
	return l.append(l.newBatch(0))
}

// withoutDeleted returns the batches of the segment without the entries before liveFrom, and how many bytes those had.
func (s sealedSegment) withoutDeleted(data []byte, id uint64) (copied []byte, removed uint32, err error) {
	if len(data) < batchHead {
		return nil, 0, fmt.Errorf("%w: it has only %d bytes", ErrDamaged, len(data))
	}

	at := 0
	for number := order.Uint64(data[8:]); segmentName(number) != filepath.Base(s.nextPath); number++ {
		old, err := readBatch(data[at:], id, number)
		if err != nil {
			return nil, 0, err
		}
		if old == nil {
			return nil, 0, fmt.Errorf("%w: batch %d cannot be read", ErrDamaged, number)
		}

		kept := &batch{data: make([]byte, batchHead, len(old.data))}
		for offset := batchHead; offset < len(old.data); {
			record := old.data[offset:][:order.Uint32(old.data[offset:])]
			if record[8] == kindEntry && uint32(at+offset) < s.liveFrom {
				removed += uint32(len(record))
			} else {
				kept.data = append(kept.data, record...)
			}
			offset += len(record)
		}

		kept.finish(id, number)
		copied = append(copied, kept.data...)
		at += len(old.data)
	}
	return copied, removed, nil
}

// writeCopy writes and syncs a new file, and opens it for reading.
func (l *Log) writeCopy(path string, data []byte) (vfs.File, error) {
	file, err := l.fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, err
	}
	_, err = file.Write(data)
	if err := errors.Join(err, file.Sync(), file.Close()); err != nil {
		return nil, err
	}
	return l.fs.Open(path)
}

// replaceSegment puts the copy at tmp in the place of the first segment. The live entries are so many bytes earlier
// in the copy. It closes the copy's file unless the log uses it.
func (l *Log) replaceSegment(old *segment, file vfs.File, tmp string, removed uint32) error {
	l.writing.Lock()
	defer l.writing.Unlock()

	if l.failed != nil || l.segments[0] != old { // DeleteRange may have removed the whole segment
		return errors.Join(l.failed, file.Close(), l.fs.Remove(tmp))
	}
	if err := l.fs.Rename(tmp, old.path); err != nil {
		return errors.Join(err, file.Close())
	}

	l.mu.Lock()
	l.segments[0] = newSegment(old.ordinal, old.path, file)
	for i := 0; i < len(l.entries) && l.entries[i].segment == old.ordinal; i++ {
		l.entries[i].at -= removed
	}
	l.mu.Unlock()
	return errors.Join(old.release(), l.syncDir())
}
