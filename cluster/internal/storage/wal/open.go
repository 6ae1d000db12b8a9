package wal

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
)

const suffix = ".wal"

// segmentName is made of the number of the segment's first batch.
func segmentName(first uint64) string { return fmt.Sprintf("%016x%s", first, suffix) }

// Exists reports whether a directory contains a log, or a part of one.
func Exists(files vfs.FS, dir string) (bool, error) {
	names, err := files.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, suffix) }), err
}

// OpenSized opens the log in a directory, which must exist, or creates one. No other process
// may use the directory. A new segment begins after size bytes; 0 is the default.
func OpenSized(fs vfs.FS, dir string, size int64) (*Log, error) {
	l := &Log{fs: fs, dir: dir, size: cmp.Or(size, segmentSize), next: 1, values: map[string][]byte{}}
	names, err := l.list()
	if err != nil {
		return nil, err
	}
	if len(names) == 0 {
		return l, l.create()
	}

	for i, name := range names {
		if err := l.load(uint32(i), name, i == len(names)-1); err != nil {
			for _, s := range l.segments {
				err = errors.Join(err, s.release())
			}
			return nil, fmt.Errorf("%s: %w", filepath.Join(dir, name), err)
		}
	}
	return l, nil
}

// list returns the names of the segments in order. It removes those that were not completed.
func (l *Log) list() ([]string, error) {
	all, err := l.fs.List(l.dir)
	if err != nil {
		return nil, err
	}

	var names []string
	for _, name := range all {
		switch {
		case strings.HasSuffix(name, suffix):
			names = append(names, name)
		case strings.HasSuffix(name, suffix+".tmp"):
			if err := l.fs.Remove(filepath.Join(l.dir, name)); err != nil {
				return nil, err
			}
		}
	}

	slices.Sort(names)
	return names, nil
}

// create creates the first segment. Its first batch is empty.
func (l *Log) create() error {
	var id [8]byte
	rand.Read(id[:])
	l.id = order.Uint64(id[:])
	b := l.newBatch(0)
	b.finish(l.id, l.next)
	return l.createSegment(b)
}

// load opens a segment and applies its batches.
func (l *Log) load(ordinal uint32, name string, last bool) error {
	first, err := strconv.ParseUint(strings.TrimSuffix(name, suffix), 16, 64)
	if err != nil {
		return fmt.Errorf("%w: a file with an unknown name", ErrDamaged)
	}

	path := filepath.Join(l.dir, name)
	data, err := disk.ReadFile(l.fs, path)
	if err != nil {
		return err
	}
	if len(data) < batchHead {
		return fmt.Errorf("%w: it has only %d bytes", ErrDamaged, len(data))
	}
	if ordinal == 0 {
		l.id, l.next = order.Uint64(data), first
	}
	if first != l.next {
		return fmt.Errorf("%w: batch %d is missing", ErrDamaged, l.next)
	}

	file, err := l.fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}

	s := newSegment(ordinal, path, file)
	l.segments = append(l.segments, s)
	at, before := 0, 0 // the end of the last batch and that of the one before
	for {
		b, err := readBatch(data[at:], l.id, l.next)
		if err != nil {
			return err
		}
		if b == nil {
			break
		}
		if err := l.follows(b); err != nil {
			return err
		}
		l.apply(b, s, int64(at))
		at, before = at+len(b.data), at
	}

	if at == 0 {
		return fmt.Errorf("%w: batch %d is not complete", ErrDamaged, first)
	}
	if !last {
		return nil // the next segment begins with the next batch, or it reports that one as missing
	}
	return l.endAt(s, data, before, at)
}

// follows checks that the entries of a batch follow those of the log.
func (l *Log) follows(b *batch) error {
	last := l.last()
	if b.truncates {
		last = min(last, max(b.from, 1)-1)
	}
	if len(b.entries) > 0 && last >= l.first && last > 0 && b.first != last+1 {
		return fmt.Errorf("%w: entry %d follows entry %d", ErrDamaged, b.first, last)
	}
	return nil
}

// endAt sets the end of the log while the log is being opened. s is the last segment, data is its content, and
// data[from:to] is its last intact batch.
//
// Any bytes after that batch normally come from a write that a crash interrupted. But that cannot be so if a later
// batch follows. For example, if batch 7 is intact, batch 8 is unreadable, and batch 9 follows, then batch 8 was
// complete once. endAt then returns ErrDamaged.
//
// endAt writes and syncs the last intact batch again. That batch may be only in the page cache, because the
// previous process may have exited before its sync, or the sync may have failed.
//
// endAt leaves the bytes of an interrupted write in place, and the log's next write erases them. The reason is that
// the caller may yet learn from other files that the write was complete, and was damaged later. The caller then
// refuses to use the log, and the damaged bytes should still be there.
func (l *Log) endAt(s *segment, data []byte, from, to int) error {
	id := order.AppendUint64(nil, l.id)
	rest := data[to:]
	for at := bytes.Index(rest, id); at >= 0; {
		if len(rest) >= at+batchHead && order.Uint64(rest[at+8:]) > l.next {
			return fmt.Errorf("%w: batch %d cannot be read, but a later one can", ErrDamaged, l.next)
		}
		skip := at + len(id)
		at = bytes.Index(rest[skip:], id)
		if at >= 0 {
			at += skip
		}
	}

	if _, err := s.file.WriteAt(data[from:to], int64(from)); err != nil {
		return err
	}
	if err := s.file.SyncData(); err != nil {
		return err
	}

	l.torn = int64(len(bytes.TrimRight(rest, "\x00")))
	l.end, l.remains, l.filled = int64(to), int64(to)+l.torn, int64(len(data))
	return disk.SyncDir(l.fs, l.dir)
}
