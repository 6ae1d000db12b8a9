package store

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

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
		check.ErrorIs(t, err, ErrCorrupt)
		check.ErrorIs(t, db.Err(), ErrFailed)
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
		check.Equal(t, len(files(t, fs)), 2)
		checkFilled(t, db, 20)

		if hit, _ := full.hit(); !hit {
			check.Greater(t, at, 5)
			return
		}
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
