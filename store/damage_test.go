package store

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/kgs-cluster/kgs/test/support/check"
)

const damagedEntries = 300

// storeWithOneTable returns the files of a closed store, and the path of its only table.
func storeWithOneTable(t *testing.T) (*vfs.MemFS, string) {
	fs := vfs.NewCrashableMem()
	db := openFS(t, fs)
	fill(t, db, 1, damagedEntries)
	compact(t, db)
	dir := db.current.Load().dir
	check.NoError(t, db.Close())

	names := slices.DeleteFunc(check.Must(fs.List(dir)), func(name string) bool { return !strings.HasSuffix(name, ".sst") })
	check.Equal(t, len(names), 1)
	return fs, fs.PathJoin(dir, names[0])
}

// withFlippedBit returns a copy of a file system in which one bit of a file differs.
func withFlippedBit(t *testing.T, fs *vfs.MemFS, path string, at int) *vfs.MemFS {
	content := bytes.Clone(check.Must(fs.UnsafeGetFileDataBuffer(path)))
	content[at] ^= 1

	clone := fs.CrashClone(vfs.CrashCloneCfg{})
	check.NoError(t, writeSynced(clone, path, content))
	return clone
}

func openRowsOnly(fs vfs.FS) (*DB, error) {
	o := smallOptions(fs)
	o.RowsOnly = true
	return Open(o)
}

// useEverything reads a store in all the ways that can stop it, and returns the first error.
func useEverything(t *testing.T, fs vfs.FS) error {
	db, err := Open(smallOptions(fs))
	if err != nil {
		return err
	}
	defer db.Close()

	if _, _, err := db.Get(Links, key64(damagedEntries)); err != nil {
		return err
	}
	return errors.Join(db.Scan(Links, nil, nil, func(_, _ []byte) bool { return true }), db.Err())
}

// usesTable reports whether the file at path is one of the state's tables.
func usesTable(db *DB, path string) bool {
	for _, level := range check.Must(asDB(db.current.Load().pdb).SSTables()) {
		for _, table := range level {
			if strings.HasSuffix(path, table.BackingSSTNum.String()+".sst") {
				return true
			}
		}
	}
	return false
}

// Whichever bit flips, CheckFiles sees what stops the store, and Rewrite loses no row.
func TestRepairSeesWhatStopsTheStore(t *testing.T) {
	intact, table := storeWithOneTable(t)
	var repaired, lost int

	for at := 0; at < int(check.Must(intact.Stat(table)).Size()); at += 97 {
		fs := withFlippedBit(t, intact, table, at)
		stopped := useEverything(t, fs)
		if stopped == nil {
			continue
		}
		check.ErrorIs(t, stopped, ErrCorrupt)

		db, err := openRowsOnly(fs)
		if err == nil {
			if usesTable(db, table) { // a compaction reads no filter, so it may have replaced the table
				check.ErrorIs(t, db.CheckFiles(), ErrCorrupt)
			}
			err = db.Rewrite()
			_ = db.Close() // it may report the damage again
		}
		if err != nil {
			check.ErrorIs(t, err, ErrCorrupt)
			check.Equal(t, len(files(t, fs)), 2)
			check.Equal(t, HasDamage(smallOptions(fs)), true)
			lost++
			continue
		}

		check.Equal(t, HasDamage(smallOptions(fs)), false)
		check.NoError(t, useEverything(t, fs))
		db = openFS(t, fs)
		checkFilled(t, db, damagedEntries)
		check.NoError(t, db.CheckFiles(), db.Close())
		repaired++
	}

	check.Greater(t, repaired, 5)
	check.Greater(t, lost, 5)
}

// A compaction could read the damage, and stop the store before Rewrite has saved the rows.
func TestRowsOnlyNeverCompacts(t *testing.T) {
	db := check.Must(openRowsOnly(vfs.NewMem()))
	defer db.Close()

	const flushes = l0StopWrites + 1
	for i := uint64(1); i <= flushes; i++ {
		fill(t, db, i, i)
		check.NoError(t, db.Flush())
	}

	compactions := asDB(db.current.Load().pdb).Metrics().Compact
	check.Equal(t, compactions.Count+compactions.NumInProgress, 0)
}

// Pebble starts a compaction that is due while it opens. If that made its Open fail, it would leave
// the compaction running, or panic.
func TestDamageStopsNoWriteOfPebblesOpen(t *testing.T) {
	f := newFailure(".", nil)
	files := &failStopFS{FS: vfs.NewMem(), failure: f}

	f.whileOpening(func() {
		f.set(pebble.ErrCorruption)
		check.NoError(t, writeSynced(files, "OPTIONS-000002", nil))
	})
	check.ErrorIs(t, f.Err(), ErrCorrupt)
	check.ErrorIs(t, writeSynced(files, "000003.sst", nil), ErrFailed)
}

func TestUnreadableTablesNamesOnlyThoseWithTheDamage(t *testing.T) {
	intact, table := storeWithOneTable(t)
	db := check.Must(openRowsOnly(withFlippedBit(t, intact, table, int(check.Must(intact.Stat(table)).Size()/4))))
	defer db.Close()

	check.DeepEqual(t, check.Must(db.UnreadableTables()), []Table{Links})
}

// stateFile returns the path of the current state's newest file whose name has the prefix.
func stateFile(db *DB, prefix string) string {
	dir := db.current.Load().dir
	names := slices.DeleteFunc(check.Must(db.opts.FS.List(dir)), func(name string) bool { return !strings.HasPrefix(name, prefix) })
	return db.opts.FS.PathJoin(dir, slices.Max(names))
}

// Pebble takes damage in its manifest for the end of the file.
func TestADamagedManifestNeverOpensADraft(t *testing.T) {
	fs := vfs.NewCrashableMem()
	db := filledStore(t, fs, 20)
	draft := check.Must(db.NewDraft(func(put func(Table, []byte, []byte) error) error {
		return put(Links, []byte("restored"), nil)
	}))
	batch := db.NewBatch()
	check.NoError(t, batch.Switch(21, 1, draft))
	batch.Close()
	manifest := stateFile(db, "MANIFEST-")
	check.NoError(t, db.Close())

	drafts := 0
	for at := 0; at < int(check.Must(fs.Stat(manifest)).Size()); at += 7 {
		db, err := Open(smallOptions(withFlippedBit(t, fs, manifest, at)))
		if err != nil {
			check.ErrorIs(t, err, ErrCorrupt)
			drafts += strings.Count(err.Error(), "no log position")
			continue
		}

		_, hasRow, err := db.Get(Links, []byte("restored"))
		check.Equal(t, hasRow, db.Applied().Index == 21)
		check.NoError(t, err, db.Close())
	}
	check.Greater(t, drafts, 0)
}

func TestADamagedOptionsFileStopsNothing(t *testing.T) {
	fs := vfs.NewMem()
	db := filledStore(t, fs, 20)
	write(t, fs, stateFile(db, "OPTIONS-"), "no options")

	checkFilled(t, restoredStore(t, filesOf(t, db)), 20)
	check.NoError(t, db.Close())
	checkFilled(t, filledStore(t, fs, 0), 20)
}

func TestRewriteRepairsThePointerToTheOnlyState(t *testing.T) {
	for _, pointer := range []string{"state-000003\n", "stade-000001\n"} {
		fs := closedStore(t)
		write(t, fs, "data/"+pointerName, pointer)

		// With two states, nothing says which one is a leftover.
		check.NoError(t, fs.MkdirAll("data/state-000007", 0o755))
		_, err := openRowsOnly(fs)
		check.ErrorIs(t, err, ErrCorrupt)
		check.NoError(t, fs.RemoveAll("data/state-000007"))

		db := check.Must(openRowsOnly(fs))
		check.NoError(t, db.Rewrite(), db.Close())
		checkFilled(t, filledStore(t, fs, 0), 40)
	}
}

func TestCrashDuringRewrite(t *testing.T) {
	c := newCrasher()
	db := filledStore(t, c, 20)
	compact(t, db)

	c.record(true)
	check.NoError(t, db.Rewrite())
	db.retiring.Wait()
	check.Greater(t, c.record(false), 5)

	for _, picture := range c.pictures {
		reopened := openFS(t, picture.fs)
		check.Equal(t, reopened.Applied(), db.Applied())
		check.Equal(t, hashOf(t, reopened), hashOf(t, db))
		check.NoError(t, reopened.Close())
	}
}

// Each read and write of a checkpoint fails in turn.
func TestFailedCheckpointLeavesTheStoreRunning(t *testing.T) {
	for at := int64(1); ; at++ {
		var ops atomic.Int64
		fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			cleansUp := op.Kind == errorfs.OpFileClose || op.Kind == errorfs.OpRemove || op.Kind == errorfs.OpRemoveAll
			if !cleansUp && strings.Contains(op.Path, stateName(firstState+1)) && ops.Add(1) == at {
				return syscall.EIO
			}
			return nil
		}))
		db := filledStore(t, fs, 20)

		c, err := db.Checkpoint()
		if err == nil {
			_, err = c.WriteTo(io.Discard)
			check.NoError(t, c.Close())
		}
		if ops.Load() < at {
			check.Greater(t, at, 20)
			return
		}

		check.Equal(t, db.Damage() != nil, err != nil)
		fill(t, db, 21, 21)
		check.NoError(t, db.Flush(), db.Close())
	}
}

// A process that is short of something has no failing disk, and its next checkpoint may work.
func TestAShortageIsNoDamage(t *testing.T) {
	for _, shortage := range []error{syscall.EMFILE, syscall.ENOSPC} {
		var opened, at atomic.Int64
		fs := errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			opens := op.Kind == errorfs.OpCreate || op.Kind == errorfs.OpOpen || op.Kind == errorfs.OpOpenDir
			if opens && !strings.Contains(op.Path, stateName(firstState)) && opened.Add(1) == at.Load() {
				return shortage
			}
			return nil
		}))
		db := filledStore(t, fs, 20)

		for opened.Load() >= at.Load() {
			opened.Store(0)
			at.Add(1)
			c, err := db.Checkpoint()
			if err == nil {
				_, err = c.WriteTo(io.Discard)
				check.NoError(t, c.Close())
			}
			check.Equal(t, err != nil, opened.Load() >= at.Load())
			check.NoError(t, db.Damage())
		}
		check.Greater(t, at.Load(), 5)
	}
}

func TestDamageEndsWithItsState(t *testing.T) {
	fs := vfs.NewMem()
	db := filledStore(t, fs, 20)
	db.current.Load().damage.note(syscall.EIO)
	check.Contains(t, db.Damage().Error(), syscall.EIO.Error())
	_, err := db.Checkpoint()
	check.ErrorIs(t, err, db.Damage())

	check.Must(db.Restore(bytes.NewReader(streamOf(t, db))))
	check.NoError(t, db.Damage())
	checkFilled(t, restoredStore(t, filesOf(t, db)), 20)
}

// stoppedByAFlippedBit returns the files of a store that has read a flipped bit in a table and then
// lost its power, and a function that flips the bit back.
func stoppedByAFlippedBit(t *testing.T) (fs *vfs.MemFS, flipBack func()) {
	intact, table := storeWithOneTable(t)
	content := check.Must(intact.UnsafeGetFileDataBuffer(table))
	running := withFlippedBit(t, intact, table, len(content)/4)
	check.NoError(t, syncDir(running, running.PathDir(table)))

	db := check.Must(openRowsOnly(running))
	check.NoError(t, db.Damage())
	check.ErrorIs(t, db.Scan(Links, nil, nil, func(_, _ []byte) bool { return true }), ErrCorrupt)

	fs = running.CrashClone(vfs.CrashCloneCfg{})
	_ = db.Close() // it reports the damage again
	return fs, func() { check.NoError(t, writeSynced(fs, table, bytes.Clone(content))) }
}

func TestDamageOutlastsRestartsUntilTheFilesAreIntact(t *testing.T) {
	fs, flipBack := stoppedByAFlippedBit(t)
	for range 2 {
		db := check.Must(openRowsOnly(fs)) // so that no compaction finds the damage first
		db.RecheckDamage(t.Context())
		check.Error(t, db.Damage(), "before the last start", "checksum")
		check.NoError(t, db.Err(), db.Close())
	}

	// Only a complete check ends the damage.
	flipBack()
	db := openFS(t, fs)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	db.RecheckDamage(ended)
	check.Error(t, db.Damage(), "checksum")

	db.RecheckDamage(t.Context())
	check.NoError(t, db.Damage(), db.Close())
	check.NoError(t, openFS(t, fs).Damage())
}

// A checkpoint also copies the manifest, which the check does not read.
func TestACheckEndsNoDamageSinceOpen(t *testing.T) {
	fs, flipBack := stoppedByAFlippedBit(t)
	flipBack()

	db := openFS(t, fs)
	db.current.Load().damage.note(syscall.EIO)
	db.RecheckDamage(t.Context())
	check.NoError(t, db.Close())

	check.Error(t, openFS(t, fs).Damage(), syscall.EIO.Error())
}

// Unlike a node with kept rows, the node goes on serving, so its reads must stay fast.
func TestAStateWithEarlierDamageCompacts(t *testing.T) {
	fs := vfs.NewMem()
	db := filledStore(t, fs, 1)
	db.current.Load().damage.note(syscall.EIO)
	check.NoError(t, db.Close())

	db = openFS(t, fs)
	for i := uint64(2); i <= l0StopWrites+2; i++ {
		fill(t, db, i, i)
		check.NoError(t, db.Flush())
	}
	check.AwaitTrue(t, "a compaction", func() bool { return asDB(db.current.Load().pdb).Metrics().Compact.Count > 0 })
}

// The disk may read the rows again, as with a new cable.
func TestKeptDamageLastsUntilARewrite(t *testing.T) {
	fs := vfs.NewMem()
	db := filledStore(t, fs, 20)
	check.NoError(t, db.KeepDamage("bad rows"), db.Close())

	db = openFS(t, fs)
	check.Contains(t, db.Damage().Error(), "bad rows")
	check.ErrorIs(t, db.CheckFiles(), ErrCorrupt)
	check.NoError(t, db.Rewrite(), db.Close())

	db = filledStore(t, fs, 0)
	check.NoError(t, db.Damage(), db.CheckFiles())
	checkFilled(t, db, 20)
}

func TestAFailedReceiverIsNoDamage(t *testing.T) {
	db := filledStore(t, vfs.NewMem(), 20)
	c := check.Must(db.Checkpoint())
	defer c.Close()

	for limit := int64(0); limit < c.StreamSize(); limit += 500 {
		_, err := c.WriteTo(&progressWriter{progress: func(bytes int64) error {
			if bytes > limit {
				return errReader
			}
			return nil
		}})
		check.ErrorIs(t, err, errReader)
		check.NoError(t, db.Damage())
	}
}

// Each checkpoint uses a number.
func TestTheMillionthState(t *testing.T) {
	fs := vfs.NewMem()
	db := filledStore(t, fs, 20)
	db.lastState.Store(999_999)
	check.NoError(t, db.Rewrite(), db.Close())
	check.NoError(t, fs.MkdirAll(fs.PathJoin("data", stateName(1_000_001)), 0o755))

	checkFilled(t, filledStore(t, fs, 0), 20)
	check.DeepEqual(t, files(t, fs), []string{pointerName, "state-1000000"})
}
