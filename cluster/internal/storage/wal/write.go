package wal

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	metrics "github.com/hashicorp/go-metrics/compat"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
)

// Tests change these sizes.
var (
	// segmentSize is the default size from which on a new segment begins.
	segmentSize int64 = 16 << 20
	// zerosAhead is how far zeros are written ahead of the log. While the file does not grow, a
	// sync writes no metadata.
	zerosAhead int64 = 256 << 10
)

// storeLogsMetric has the name that raft-boltdb uses, because alerts and dashboards rely on it.
var storeLogsMetric = []string{"raft", "boltdb", "storeLogs"}

// StoreLog stores one entry, like StoreLogs.
func (l *Log) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs stores consecutive entries, and replaces any existing entries from the first new index on. If the new
// entries would leave a gap, they replace the whole log, because a snapshot then covers the old entries. For
// example, if the log ends at 10, storing entry 8 replaces 8 to 10, and storing entry 20 replaces everything.
func (l *Log) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 0 {
		return nil
	}
	defer metrics.MeasureSince(storeLogsMetric, time.Now())

	size := 0
	for i, e := range entries {
		if e.Index != entries[0].Index+uint64(i) {
			return fmt.Errorf("entry %d follows entry %d", e.Index, entries[i-1].Index)
		}
		size += entryHead + len(e.Extensions) + len(e.Data)
	}

	l.writing.Lock()
	defer l.writing.Unlock()

	b := l.newBatch(size)
	if last := l.last(); last > 0 && entries[0].Index != last+1 {
		from := entries[0].Index
		if from > last {
			from = 0
		}
		b.truncate(from)
	}

	for _, e := range entries {
		b.add(e)
	}
	return l.append(b)
}

// Set stores a stable value.
func (l *Log) Set(key, value []byte) error { return l.SetAll(map[string][]byte{string(key): value}) }

// SetUint64 stores a stable number.
func (l *Log) SetUint64(key []byte, value uint64) error {
	return l.Set(key, Number(value))
}

// Number returns the value that SetUint64 stores.
func Number(value uint64) []byte { return order.AppendUint64(nil, value) }

// SetAll stores stable values, all or none.
func (l *Log) SetAll(values map[string][]byte) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	b := l.newBatch(0)
	for key, value := range values {
		b.set(key, slices.Clone(value))
	}
	return l.append(b)
}

// Pair records for good that the log is incomplete without another store. Programs that do not know
// this record refuse the log, and leave it as it is.
func (l *Log) Pair() error {
	l.writing.Lock()
	defer l.writing.Unlock()
	b := l.newBatch(0)
	b.pair()
	return l.append(b)
}

// DeleteRange deletes the entries from first to last, which must be the start or the end of the
// log. After a power loss, some entries of a deleted start may be there again.
func (l *Log) DeleteRange(first, last uint64) error {
	l.writing.Lock()
	defer l.writing.Unlock()

	switch end := l.last(); {
	case l.failed != nil:
		return l.failed
	case end == 0 || last < first || last < l.first || first > end:
		return nil
	case last >= end:
		b := l.newBatch(0)
		if first <= l.first {
			first = 0 // entries that were deleted before may still be in the files
		}
		b.truncate(first)
		if err := l.append(b); err != nil {
			return err
		}
	case first > l.first:
		return fmt.Errorf("entries %d to %d are in the middle of the log", first, last)
	default:
		if l.doubtful { // the write that failed may have replaced entries that others now count on
			if err := l.append(l.newBatch(0)); err != nil {
				return err
			}
		}
		l.mu.Lock()
		l.entries = l.entries[last+1-l.first:]
		l.first = last + 1
		l.mu.Unlock()
	}

	return l.removeSegments()
}

// append writes a batch and then applies it to the log in memory. The caller holds writing.
func (l *Log) append(b *batch) error {
	if l.failed != nil {
		return l.failed
	}

	b.finish(l.id, l.next)
	if l.end >= l.size {
		err := l.createSegment(b)
		l.doubtful = err != nil
		return err
	}

	data, end := b.data, l.end+int64(len(b.data))
	filled := max(end, l.filled)
	if zeros := min(zerosAhead, l.size/4); end > l.filled && int64(len(data)) < zeros {
		data = append(data, make([]byte, zeros)...)
		filled += zeros
	}

	tail := l.segments[len(l.segments)-1]
	if err := l.eraseRemains(tail); err != nil {
		return err
	}

	_, err := tail.file.WriteAt(data, l.end)
	if disk.IsFull(err) && len(data) > len(b.data) { // the batch may fit without the zeros
		filled = end
		_, err = tail.file.WriteAt(b.data, l.end)
	}
	if err == nil {
		err = l.synced(tail.file.SyncData())
	}
	if err != nil {
		l.filled, l.doubtful = l.end, true
		return err
	}

	l.apply(b, tail, l.end)
	l.end, l.filled = end, filled
	return nil
}

// eraseRemains erases a torn write before the next one begins. If that one were torn too, the
// two could add up to the first, which the log has already reported as absent.
func (l *Log) eraseRemains(tail *segment) error {
	if l.remains <= l.end {
		return nil
	}
	if _, err := tail.file.WriteAt(make([]byte, l.remains-l.end), l.end); err != nil {
		return err
	}
	return l.synced(tail.file.SyncData())
}

// synced handles the result of a sync. For lack of space, it may fail again and again, and the
// data are written again.
func (l *Log) synced(err error) error {
	if err != nil && !disk.IsFull(err) {
		l.failed = fmt.Errorf("%w: %w", ErrNotSynced, err)
		return l.failed
	}
	return err
}

// syncDir syncs the names of the segments.
func (l *Log) syncDir() error {
	dir, err := l.fs.OpenDir(l.dir)
	if err != nil { // such as for lack of file descriptors: unlike a failed sync, it can be repeated
		return err
	}
	return errors.Join(l.synced(dir.Sync()), dir.Close())
}

// createSegment writes the first batch of a new segment. The file gets its name when the batch
// is on the disk. So a segment without one is damaged.
func (l *Log) createSegment(b *batch) error {
	path := filepath.Join(l.dir, segmentName(l.next))
	tmp := path + ".tmp"
	file, err := l.fs.Create(tmp, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}

	_, err = file.Write(b.data)
	if err == nil {
		err = l.synced(file.Sync())
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return errors.Join(err, l.fs.Remove(tmp))
	}
	if err := l.fs.Rename(tmp, path); err != nil {
		return err
	}
	if err := l.syncDir(); err != nil {
		return err
	}
	if file, err = l.fs.OpenReadWrite(path, vfs.WriteCategoryUnspecified); err != nil {
		return err
	}

	ordinal := uint32(0)
	if n := len(l.segments); n > 0 {
		ordinal = l.segments[n-1].ordinal + 1
	}

	s := newSegment(ordinal, path, file)
	l.mu.Lock()
	l.segments = append(l.segments, s)
	l.mu.Unlock()
	l.apply(b, s, 0)
	l.end = int64(len(b.data))
	l.filled = l.end
	return nil
}

// apply applies a batch at this position of a segment to the log in memory.
func (l *Log) apply(b *batch, s *segment, at int64) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if b.truncates && len(l.entries) > 0 {
		l.entries = l.entries[:min(max(b.from, l.first)-l.first, uint64(len(l.entries)))]
	}
	if len(l.entries) == 0 {
		l.first = b.first
	}

	for _, e := range b.entries {
		l.entries = append(l.entries, position{segment: s.ordinal, at: uint32(at) + e.at, size: e.size})
	}

	maps.Copy(l.values, b.values)
	l.paired = l.paired || b.pairs
	l.next++
	l.doubtful, l.remains = false, 0
}

// removeSegments removes the segments before the first entry, the oldest first. The caller
// holds writing.
func (l *Log) removeSegments() error {
	if l.removed {
		if err := l.syncDir(); err != nil {
			return err
		}
		l.removed = false
	}

	for len(l.segments) > 1 && (len(l.entries) == 0 || l.entries[0].segment > l.segments[0].ordinal) {
		oldest := l.segments[0]
		if err := l.fs.Remove(oldest.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}

		l.removed = true
		l.mu.Lock()
		l.segments = slices.Clone(l.segments[1:])
		l.mu.Unlock()

		// Synced one by one: if a power loss brought back an older one only, batches would seem
		// to be missing.
		if err := errors.Join(oldest.release(), l.syncDir()); err != nil {
			return err
		}
		l.removed = false
	}

	return nil
}
