package store

import (
	"bytes"
	"errors"
	"io"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// filesOf is streamOf for a Checkpoint.
func filesOf(t fataler, db *DB) []byte {
	t.Helper()
	c, err := db.Checkpoint()
	check.NoError(t, err)
	return writeAndClose(t, c)
}

func writeAndClose(t fataler, c *Checkpoint) []byte {
	t.Helper()
	var stream bytes.Buffer
	n, err := c.WriteTo(&stream)
	check.NoError(t, err, c.Close(), c.Close())
	if n != c.StreamSize() || n != int64(stream.Len()) {
		t.Fatalf("StreamSize %d, WriteTo %d, written %d", c.StreamSize(), n, stream.Len())
	}
	return stream.Bytes()
}

// filledStore returns a store with so many entries of fillEntry.
func filledStore(t *testing.T, fs vfs.FS, entries uint64) *DB {
	db := openFS(t, fs)
	t.Cleanup(func() { db.Close() })
	fill(t, db, 1, entries)
	return db
}

func restoredStore(t *testing.T, stream []byte) *DB {
	t.Helper()
	db := filledStore(t, vfs.NewMem(), 0)
	_, err := db.Restore(bytes.NewReader(stream))
	check.NoError(t, err)
	return db
}

// checkFilled fails unless a store has exactly so many entries of fillEntry.
func checkFilled(t *testing.T, db *DB, entries uint64) {
	t.Helper()
	want := filledStore(t, vfs.NewMem(), entries)
	check.Equal(t, db.Applied(), want.Applied())
	check.Equal(t, hashOf(t, db), hashOf(t, want))
}

func TestCheckpointOutlivesCompactionsAndRestores(t *testing.T) {
	fs := vfs.NewMem()
	db := filledStore(t, fs, 100)
	c := check.Must(db.Checkpoint())

	fill(t, db, 101, 200)
	compact(t, db)
	check.Must(db.Restore(bytes.NewReader(streamOf(t, db))))

	checkFilled(t, restoredStore(t, writeAndClose(t, c)), 100)
	db.retiring.Wait()
	check.Equal(t, len(files(t, fs)), 2)
}

// A node may lead right after it has received its state, in either form.
func TestRestoredStateCanBeSentOn(t *testing.T) {
	for _, entries := range []uint64{0, 50} {
		db := filledStore(t, vfs.NewMem(), entries)
		for _, stream := range []streamer{filesOf, filesOf, streamOf, filesOf} {
			db = restoredStore(t, stream(t, db))
			checkFilled(t, db, entries)
		}

		fill(t, db, entries+1, 120)
		compact(t, db)
		checkFilled(t, db, 120)
	}
}

func TestCheckpointsDuringCommits(t *testing.T) {
	db := filledStore(t, vfs.NewMem(), 0)
	var writer sync.WaitGroup
	defer writer.Wait()
	writer.Go(func() {
		for i := range uint64(100) {
			fill(t, db, 3*i+1, 3*i+3)
			check.NoError(t, db.Flush())
		}
	})

	for range 10 {
		before := db.Applied().Index
		restored := restoredStore(t, filesOf(t, db))
		checkFilled(t, restored, max(before, restored.Applied().Index))
	}
}

func TestCheckpointWithoutHardLinks(t *testing.T) {
	noLinks := &faults{filter: func(op errorfs.Op) bool { return op.Kind == errorfs.OpLink }}
	noLinks.arm(1, false, errors.ErrUnsupported)
	db := filledStore(t, errorfs.Wrap(vfs.NewMem(), noLinks), 50)

	checkFilled(t, restoredStore(t, filesOf(t, db)), 50)
}

func TestCheckpointSendsNoDamagedTable(t *testing.T) {
	for _, percent := range []int64{0, 30, 60, 90, 100} {
		fs := vfs.NewMem()
		db := filledStore(t, fs, 500)
		c := check.Must(db.Checkpoint())

		table := c.files[slices.IndexFunc(c.files, func(f streamedFile) bool { return strings.HasSuffix(f.name, ".sst") })]
		content := check.Must(fs.UnsafeGetFileDataBuffer(c.path(table.name)))
		content = bytes.Clone(content)
		content[(table.size-1)*percent/100] ^= 1
		check.NoError(t, writeSynced(fs, c.path(table.name), content))

		_, err := c.WriteTo(io.Discard)
		check.NoError(t, c.Close())
		check.True(t, isDamage(err), "WriteTo has found the damage")
		check.Contains(t, db.Damage().Error(), table.name)
		check.NoError(t, db.Err())
	}
}

// The disk is full from each write of a checkpoint on, in turn.
func TestCheckpointOnFullDisk(t *testing.T) {
	for at := 1; ; at++ {
		full := &faults{filter: func(op errorfs.Op) bool { return strings.Contains(op.Path, stateName(firstState+1)) }}
		full.arm(at, false, syscall.ENOSPC)
		fs := errorfs.Wrap(vfs.NewMem(), full)
		db := filledStore(t, fs, 20)

		c, err := db.Checkpoint()
		if err == nil {
			checkFilled(t, restoredStore(t, writeAndClose(t, c)), 20)
		} else {
			check.ErrorIs(t, err, syscall.ENOSPC)
		}
		check.NoError(t, db.Damage(), db.Err())
		check.Equal(t, len(files(t, fs)), 2)
		checkFilled(t, db, 20)

		if hit, _ := full.hit(); !hit {
			check.Greater(t, at, 5)
			return
		}
	}
}

// onWrite calls a function before each operation that changes the file system.
func onWrite(before func(errorfs.Op) error) vfs.FS {
	return errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsRead {
			return nil
		}
		return before(op)
	}))
}

// filesToCompact returns a stream of files in which a compaction is due, and their number of entries.
func filesToCompact(t *testing.T) (stream []byte, entries uint64) {
	sent := make(chan struct{})
	defer close(sent)

	db := filledStore(t, onWrite(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpCreate && bytes.Contains(debug.Stack(), []byte(".compact1(")) {
			<-sent
		}
		return nil
	}), 0)

	for entries < 2*l0Compaction {
		entries++
		fill(t, db, entries, entries)
		check.NoError(t, db.Flush())
	}
	return filesOf(t, db), entries
}

// The sender's compaction finds the disk full while the receiver writes the pointer.
func TestInheritedCompactionWaitsForRoom(t *testing.T) {
	for _, pointerErr := range []error{nil, syscall.ENOSPC} {
		check.Bubble(t, func(t *testing.T) {
			stream, entries := filesToCompact(t)

			var opened, roomy atomic.Bool
			o := smallOptions(onWrite(func(op errorfs.Op) error {
				switch {
				case strings.Contains(op.Path, stateName(firstState+1)) && strings.HasSuffix(op.Path, ".log"):
					opened.Store(true)
				case !opened.Load() || roomy.Load() || op.Kind != errorfs.OpCreate:
				case strings.HasSuffix(op.Path, ".sst"):
					time.Sleep(time.Second)
					return syscall.ENOSPC
				case strings.HasSuffix(op.Path, pointerTemp):
					time.Sleep(5 * time.Second)
					return pointerErr
				}
				return nil
			}))

			var waits atomic.Int64
			o.AwaitRoom = func(error) bool { return waits.Add(1) < 100 }
			db := check.Must(Open(o))
			defer db.Close()

			_, err := db.Restore(bytes.NewReader(stream))
			roomy.Store(true)
			check.ErrorIs(t, err, pointerErr)
			check.Equal(t, errors.Is(err, ErrFailed), false)
			check.NoError(t, db.Err())
			check.Greater(t, waits.Load(), 0)
			check.Less(t, waits.Load(), 100)

			if pointerErr != nil {
				entries = 0
			}
			checkFilled(t, db, entries)
		})
	}
}

// After a power loss before any write of a checkpoint, Open finds the state and removes the rest.
func TestCrashDuringCheckpoint(t *testing.T) {
	c := newCrasher()
	db := filledStore(t, c, 20)
	compact(t, db)

	c.record(true)
	filesOf(t, db)
	check.Greater(t, c.record(false), 5)

	for _, picture := range c.pictures {
		reopened := openFS(t, picture.fs)
		check.Equal(t, len(files(t, picture.fs)), 2)
		check.Equal(t, hashOf(t, reopened), hashOf(t, db))
		check.NoError(t, reopened.Close())
	}
}

// These streams have the right checksum.
func TestRestoreFromWrongFiles(t *testing.T) {
	r := newRestoreBench(t, vfs.NewMem(), 1)
	defer r.db.Close()
	sender := filledStore(t, vfs.NewMem(), 20)

	for name, test := range map[string]struct {
		change func(*Checkpoint)
		want   error
	}{
		"another position": {func(c *Checkpoint) { c.applied.Index++ }, ErrStream},
		"no files":         {func(c *Checkpoint) { c.files = nil }, ErrCorrupt},
		"a path":           {func(c *Checkpoint) { c.files = append(c.files, streamedFile{name: "../" + pointerName}) }, ErrStream},
	} {
		c := check.Must(sender.Checkpoint())
		test.change(c)

		_, err := r.db.Restore(bytes.NewReader(writeAndClose(t, c)))
		check.ErrorIs(t, err, test.want)
		r.untouched(t, name)
	}
}

// A backup must not depend on Pebble's format.
func TestFilesAreNoStreamOfRows(t *testing.T) {
	stream := filesOf(t, filledStore(t, vfs.NewMem(), 1))
	_, err := NewStreamReader(bytes.NewReader(stream))
	check.ErrorIs(t, err, ErrVersion)
}
