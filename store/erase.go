package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// This file removes overwritten and deleted rows from Pebble's files.
//
// Compacting all keys is not enough. Pebble rewrites a file of the bottom level only if a higher file overlaps it. So
// old rows stay there for good if a snapshot needed them during their last compaction, or if Pebble has moved their
// file down without reading it. A compaction of all keys also needs room for a second copy of the state.
//
// So an erasure writes a marker that overlaps every file, and pushes the marker down, one file at a time. The marker is
// a deletion of range keys. The store has no range keys, so the marker changes no row.
//
// Invariant: once no file has a part of the marker, no file has a row that was dead when the marker was written.
// Pebble drops the marker from a range of keys only in a compaction that has no files below it, and that no snapshot
// from before the marker restricts. Such a compaction also drops all older dead rows, and the records of their
// deletion. Test: TestEraseLeavesNoDeadRow.

// ErrReplaced means that a restore has replaced the state during an erasure, which must start over.
var ErrReplaced = errors.New("store: the state was replaced")

// EraseHooks let the caller of [DB.Erase] pace and watch it. All are required.
type EraseHooks struct {
	// Room returns an error if the disk cannot spare so many bytes for the next step.
	Room func(bytes int64) error
	// Turn waits until the node may do the heavy work. Erase calls release when it stops working, also to wait.
	Turn func(context.Context) (release func(), err error)
	// Progress reports the share of the files that has been rewritten, from 0 to 1.
	Progress func(share float64)
	// Waiting reports that a View, a Checkpoint or another reader still holds old rows.
	Waiting func()
}

const (
	// maxMarkers limits the markers of one erasure. A second one is needed if Pebble has moved a part of the first one
	// to the bottom unread, as it does with the first file of a new state.
	maxMarkers = 8
	// erasePoll is how often an erasure checks whether readers have ended.
	erasePoll = 20 * time.Millisecond
	// briefReads is how long an erasure waits for readers before it reports that.
	briefReads = time.Second
)

// Erase removes the rows that were overwritten or deleted before the call from all files, and frees their space. It
// rewrites the whole state, slowly, while reads and commits go on. Only one call may run at a time, and it must have
// returned before Close is called.
//
// Erase waits until ctx ends for each View, Checkpoint and Draft that holds such rows.
func (db *DB) Erase(ctx context.Context, hooks EraseHooks) error {
	s, err := db.acquire()
	if err != nil {
		return err
	}
	defer s.unref()

	// A compaction that meets the damage would stop the node.
	if err := s.damage.Err(); err != nil {
		return err
	}

	e := &erasure{db: db, s: s, hooks: hooks}
	if err := e.rewriteTables(ctx); err != nil {
		return err
	}
	if err := e.removeOldFiles(ctx); err != nil {
		return err
	}
	return e.check(ctx)
}

// erasure is one call of Erase.
type erasure struct {
	db    *DB
	s     *state
	hooks EraseHooks

	lastOldTable uint64 // the highest number of a file before the first marker; for the progress
}

// tableFile describes one of Pebble's files of rows.
type tableFile struct {
	number            uint64
	level             int
	bytes             int64
	smallest, largest []byte
	oldestWrite       uint64 // Pebble's sequence number
	hasMarker         bool   // only set if the properties were read
}

// tables returns the current files, by level and then by key.
func (e *erasure) tables(options ...pebble.SSTablesOption) (files []tableFile, err error) {
	levels, err := asDB(e.s.pdb).SSTables(options...)
	for level, infos := range levels {
		for _, info := range infos {
			files = append(files, tableFile{
				number:      uint64(info.FileNum),
				level:       level,
				bytes:       int64(info.Size),
				smallest:    info.Smallest.UserKey,
				largest:     info.Largest.UserKey,
				oldestWrite: uint64(info.SmallestSeqNum),
				hasMarker:   info.Properties != nil && info.Properties.NumRangeKeyDels > 0,
			})
		}
	}
	return files, readError(e.s.dir, err)
}

// check returns an error if the erasure must stop.
func (e *erasure) check(ctx context.Context) error {
	if e.db.current.Load() != e.s {
		return ErrReplaced
	}
	if err := e.s.failure.Err(); err != nil {
		return err
	}
	return context.Cause(ctx)
}

// await polls until the readers of old rows have ended.
func (e *erasure) await(ctx context.Context, haveEnded func() (bool, error)) error {
	for began := time.Now(); ; cancelable.Sleep(ctx, erasePoll) {
		if err := e.check(ctx); err != nil {
			return err
		}
		if ended, err := haveEnded(); ended || err != nil {
			return err
		}
		if time.Since(began) >= briefReads {
			e.hooks.Waiting()
			cancelable.Sleep(ctx, briefReads)
		}
	}
}

// rewriteTables pushes markers down until no file has a part of one.
func (e *erasure) rewriteTables(ctx context.Context) error {
	files, err := e.tables()
	if err != nil {
		return err
	}
	for _, f := range files {
		e.lastOldTable = max(e.lastOldTable, f.number)
	}

	from, to := internal, lastTable
	for range maxMarkers {
		marker, err := e.writeMarker(from, to)
		if err != nil {
			return err
		}
		if err := e.awaitSnapshots(ctx, marker); err != nil {
			return err
		}
		if err := e.pushDown(ctx, marker); err != nil {
			return err
		}

		files, err := e.tables(pebble.WithProperties())
		files = slices.DeleteFunc(files, func(f tableFile) bool { return !f.hasMarker })
		if err != nil || len(files) == 0 {
			return err
		}
		from, to = Table(files[0].smallest[0]), Table(files[len(files)-1].largest[0])
	}
	return errors.New("store: Pebble does not rewrite some files")
}

// writeMarker flushes a marker that covers the tables from one to another, and returns its sequence number.
func (e *erasure) writeMarker(from, to Table) (uint64, error) {
	b := asDB(e.s.pdb).NewBatch()
	if err := b.RangeKeyDelete([]byte{byte(from)}, []byte{byte(to) + 1}, nil); err != nil {
		return 0, err
	}
	if err := e.s.apply(b); err != nil {
		return 0, err // Pebble may still be reading the batch
	}

	marker := uint64(b.SeqNum())
	return marker, errors.Join(b.Close(), e.s.flush())
}

// awaitSnapshots waits until all Views and Readers from before a marker are closed.
func (e *erasure) awaitSnapshots(ctx context.Context, marker uint64) error {
	return e.await(ctx, func() (bool, error) {
		open := asDB(e.s.pdb).Metrics().Snapshots
		return open.Count == 0 || uint64(open.EarliestSeqNum) > marker, nil
	})
}

// pushDown compacts files until the marker and all earlier writes are in the bottom level. Each step moves some of them
// down, and nothing moves them up, so the loop ends.
func (e *erasure) pushDown(ctx context.Context, marker uint64) error {
	release, err := e.hooks.Turn(ctx)
	if err != nil {
		return err
	}
	defer release()

	e.s.flushes.setCompacts(true)
	defer e.s.flushes.setCompacts(false)
	defer e.s.files.throttles.Store(false)

	for {
		if err := e.check(ctx); err != nil {
			return err
		}
		files, err := e.tables()
		if err != nil {
			return err
		}
		e.hooks.Progress(e.rewrittenShare(files))

		next := slices.IndexFunc(files, func(f tableFile) bool { return f.level < bottomLevel && f.oldestWrite <= marker })
		if next < 0 {
			return nil
		}
		if err := e.hooks.Room(e.roomToCompact(files[next], files)); err != nil {
			return err
		}
		if err := e.compact(ctx, files[next]); err != nil {
			return err
		}
	}
}

// rewrittenShare returns the share of the bytes that are in new files of the bottom level.
func (e *erasure) rewrittenShare(files []tableFile) float64 {
	var rewritten, all int64
	for _, f := range files {
		all += f.bytes
		if f.level == bottomLevel && f.number > e.lastOldTable {
			rewritten += f.bytes
		}
	}
	return float64(rewritten) / float64(max(all, 1))
}

// roomToCompact estimates the bytes that the compaction of a file writes before it frees any.
func (e *erasure) roomToCompact(file tableFile, all []tableFile) int64 {
	nextLevel := bottomLevel
	for _, f := range all {
		if f.level > file.level {
			nextLevel = min(nextLevel, f.level)
		}
	}

	var level0, below int64
	for _, f := range all {
		overlaps := bytes.Compare(f.smallest, file.largest) <= 0 && bytes.Compare(file.smallest, f.largest) <= 0
		if f.level == 0 {
			level0 += f.bytes
		} else if f.level == nextLevel && (overlaps || file.level == 0) {
			below += f.bytes
		}
	}
	if file.level > 0 {
		return file.bytes + below
	}

	// The files of level 0 overlap each other, so they go down together. If the next level is too large for that,
	// Pebble puts an empty one above it.
	return level0 + min(below, 2*e.db.opts.baseBytes)
}

// compact merges a file into the level below it. It names only the file's first key, because Pebble would flush the
// memtable if that had a row in the range, and each flush would cost a compaction of level 0.
func (e *erasure) compact(ctx context.Context, f tableFile) error {
	// The throttle slows all compactions down, so it is off while the ordinary ones fall behind.
	e.s.files.throttles.Store(asDB(e.s.pdb).Metrics().Levels[0].Sublevels < l0Compaction)

	err := e.s.guard(func() error {
		return asDB(e.s.pdb).Compact(ctx, f.smallest, append(slices.Clone(f.smallest), 0), false)
	})
	if err != nil {
		return fmt.Errorf("store: compact: %w", err)
	}
	return nil
}

// removeOldFiles waits until the files that may still have old rows are gone: tables that Pebble has replaced,
// manifests, and the directories of other states, such as a Checkpoint.
func (e *erasure) removeOldFiles(ctx context.Context) error {
	old, err := e.surplusFiles()
	if err != nil {
		return err
	}
	if err := e.replaceManifests(ctx); err != nil {
		return err
	}

	err = e.await(ctx, func() (bool, error) {
		now, err := e.surplusFiles()
		old = slices.DeleteFunc(old, func(path string) bool { return !slices.Contains(now, path) })
		return len(old) == 0, err
	})
	if err != nil {
		return err
	}

	// A power loss must not bring the files back.
	fsys := e.db.opts.FS
	return errors.Join(syncDir(fsys, e.s.dir), syncDir(fsys, e.db.opts.Dir))
}

// surplusFiles returns the paths of all manifests, of the tables that are not in use, and of the other states. A table
// that is still being written counts as surplus until it is complete.
func (e *erasure) surplusFiles() (paths []string, err error) {
	fsys := e.db.opts.FS
	names, err1 := fsys.List(e.s.dir)
	states, err2 := listStates(fsys, e.db.opts.Dir)
	files, err3 := e.tables()
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, err
	}

	inUse := map[string]bool{}
	for _, f := range files {
		inUse[fmt.Sprintf("%06d.sst", f.number)] = true
	}
	for _, name := range names {
		if strings.HasPrefix(name, manifestPrefix) || strings.HasSuffix(name, ".sst") && !inUse[name] {
			paths = append(paths, fsys.PathJoin(e.s.dir, name))
		}
	}

	for _, n := range states {
		if dir := fsys.PathJoin(e.db.opts.Dir, stateName(n)); dir != e.s.dir {
			paths = append(paths, dir)
		}
	}
	return paths, nil
}
