package store

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"pgregory.net/rapid"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// crash returns what a power loss would leave of fs. Each unsynced block and directory entry survives with
// a probability of percent.
func crash(fs *vfs.MemFS, percent int, seed uint64) *vfs.MemFS {
	return fs.CrashClone(vfs.CrashCloneCfg{
		UnsyncedDataPercent: percent, RNG: rand.New(rand.NewPCG(seed, 1)),
	})
}

// After a power loss that drops unsynced data at random, a reopened store contains a prefix of the history:
// complete batches up to its own index, at least up to the last Flush.
func TestCrashLeavesAPrefix(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		fs := vfs.NewCrashableMem()
		db := openFS(t, fs)
		history := map[uint64]uint64{0: hashOf(t, db)}
		var flushed, index uint64
		for range rapid.IntRange(1, 3).Draw(t, "lives") {
			for range rapid.IntRange(1, orShort(25, 6)).Draw(t, "batches") {
				b := db.NewBatch()
				for range rapid.IntRange(1, 5).Draw(t, "entries") {
					index++
					fillEntry(b, index)
					// Sometimes write enough to fill a memtable of 256 KiB, so that Pebble starts a flush.
					if rapid.IntRange(0, 9).Draw(t, "large") == 0 {
						b.Put(Links, key64(index), make([]byte, 100<<10))
					}
					b.EndEntry(index, 1)
				}
				check.NoError(t, b.Commit())
				b.Close()
				history[index] = hashOf(t, db)
				if rapid.IntRange(0, 5).Draw(t, "flush") == 0 {
					check.NoError(t, db.Flush())
					flushed = index
				}
			}
			percent := rapid.SampledFrom([]int{0, 10, 50, 90, 100}).Draw(t, "percent")
			after := crash(fs, percent, rapid.Uint64().Draw(t, "seed"))
			check.NoError(t, db.Close())

			fs, db = after, openFS(t, after)
			a := db.Applied()
			want, whole := history[a.Index]
			if !whole || hashOf(t, db) != want {
				t.Fatalf("reopened at %d: the state differs from that of this index (known index: %v)", a.Index, whole)
			}
			if a.Index < flushed {
				t.Fatalf("reopened at %d, flushed up to %d", a.Index, flushed)
			}
			index, flushed = a.Index, a.Index
			check.NoError(t, db.Flush())
		}
		check.NoError(t, db.Close())
	})
}

// hashOf returns a hash of all rows. It is much faster than a digest.
func hashOf(t fataler, db *DB) uint64 {
	t.Helper()
	v := check.Must(db.View())
	defer func() { check.NoError(t, v.Close()) }()
	if v.Applied() != db.Applied() {
		t.Fatalf("view at %+v, db at %+v", v.Applied(), db.Applied())
	}
	sum := xxhash.New()
	var row []byte
	check.NoError(t, v.loadedRows(everyRow, func(key, value []byte) error {
		row = appendRow(row[:0], key, value)
		_, err := sum.Write(row)
		return err
	}))
	return sum.Sum64()
}

// hashFiles adds the names and contents of all files in a directory to sum.
func hashFiles(sum *xxhash.Digest, fs vfs.FS, dir string) {
	for _, name := range slices.Sorted(slices.Values(check.Must(fs.List(dir)))) {
		path := fs.PathJoin(dir, name)
		info := check.Must(fs.Stat(path))
		fmt.Fprintln(sum, path, info.IsDir(), info.Size())
		if info.IsDir() {
			hashFiles(sum, fs, path)
			continue
		}
		f := check.Must(fs.Open(path))
		check.Must(sum.Write(check.Must(io.ReadAll(f))))
		_ = f.Close()
	}
}

// crasher is a file system that, while recording, clones the disk before every write. Most clones are equal to an
// earlier one. It keeps only one of these between two calls of record, where tests expect the same of them.
type crasher struct {
	vfs.FS // mem, which calls MaybeError before each operation
	mem    *vfs.MemFS

	mu        sync.Mutex
	recording bool
	pictures  []crashPicture
	clones    uint64          // so far; seeds the next one
	kept      map[uint64]bool // hashes of the pictures since the last call of record
}

type crashPicture struct {
	op      string
	percent int
	fs      *vfs.MemFS
}

func newCrasher() *crasher {
	c := &crasher{mem: vfs.NewCrashableMem()}
	c.FS = errorfs.Wrap(c.mem, c)
	return c
}

func (c *crasher) String() string { return "crasher" }

func (c *crasher) MaybeError(op errorfs.Op) error {
	if op.Kind.ReadOrWrite() == errorfs.OpIsWrite {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.take(op.Path)
	}
	return nil
}

// Lock clones the disk before the lock: MemFS.Lock read-locks twice, and would deadlock with a CrashClone
// that waits between the two.
func (c *crasher) Lock(name string) (io.Closer, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.take(name)
	return c.mem.Lock(name)
}

// Link is like Lock, because MemFS.Link also read-locks twice.
func (c *crasher) Link(oldname, newname string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.take(oldname)
	return c.mem.Link(oldname, newname)
}

func (c *crasher) take(op string) {
	if !c.recording {
		return
	}
	for _, percent := range orShort([]int{0, 30, 70, 100}, []int{30}) {
		fs, sum := crash(c.mem, percent, c.clones), xxhash.New()
		c.clones++
		hashFiles(sum, fs, "/")
		if !c.kept[sum.Sum64()] {
			c.kept[sum.Sum64()] = true
			c.pictures = append(c.pictures, crashPicture{op, percent, fs})
		}
	}
}

// record turns recording on or off and returns the number of pictures so far.
func (c *crasher) record(on bool) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recording, c.kept = on, map[uint64]bool{}
	return len(c.pictures)
}

// A power loss before any write of a Restore, of the removal of the old state or of the following Close
// leaves the old or the new state, complete. Open removes everything else from the directory.
func TestCrashDuringRestore(t *testing.T) { withBothStreams(t, testCrashDuringRestore) }

func testCrashDuringRestore(t *testing.T, stream streamer) {
	c := newCrasher()
	r := newRestoreBenchOf(t, c, 300, stream)
	compact(t, r.db)

	c.record(true)
	check.Must(r.db.Restore(bytes.NewReader(r.stream)))
	answered := c.record(true)
	r.db.retiring.Wait()
	c.record(false)
	pictures := append(c.pictures, crashPicture{"after", 0, crash(c.mem, 0, 0)})
	check.NoError(t, r.db.Close())

	seen := map[Applied]int{}
	for i, p := range pictures {
		db, err := Open(smallOptions(p.fs))
		if err != nil {
			t.Fatalf("picture %d (%d%%, at %s): %v", i, p.percent, p.op, err)
		}
		a, d := digestOf(t, db)
		if !(a == r.oldA && d == r.oldD) && !(a == r.newA && d == r.newD) {
			t.Fatalf("picture %d (%d%%, at %s): neither the old nor the new state, at %+v", i, p.percent, p.op, a)
		}
		if i >= answered && a != r.newA {
			t.Fatalf("picture %d (%d%%, at %s): the restore had returned, but is lost", i, p.percent, p.op)
		}
		seen[a]++
		if got := files(t, p.fs); len(got) != 2 {
			t.Fatalf("picture %d (%d%%, at %s): leftovers: got %q; want exactly 2",
				i, p.percent, p.op, got)
		}
		fill(t, db, a.Index+1, a.Index+1)
		check.NoError(t, db.Close())
	}
	if seen[r.oldA] == 0 || seen[r.newA] == 0 {
		t.Fatalf("%d pictures, but only one outcome: got %v; want seen[r.oldA] != 0 and seen[r.newA] != 0",
			len(pictures), seen)
	}
}

// After a power loss at any point of an Open, the first or a later one, the next Open succeeds.
func TestCrashDuringOpen(t *testing.T) {
	c := newCrasher()
	c.record(true)
	db := openFS(t, c)
	firstOpen := c.record(false)
	fill(t, db, 1, 20)
	want, _ := digestOf(t, db)
	check.NoError(t, db.Close())
	c.record(true)
	check.NoError(t, openFS(t, c).Close())
	c.record(false)

	for i, p := range c.pictures {
		db, err := Open(smallOptions(p.fs))
		if err != nil {
			t.Fatalf("picture %d (%d%%, at %s): %v", i, p.percent, p.op, err)
		}
		if a := db.Applied(); i < firstOpen && a != (Applied{}) || i >= firstOpen && a != want {
			t.Fatalf("picture %d (%d%%, at %s): at %+v", i, p.percent, p.op, a)
		}
		fill(t, db, 21, 21)
		check.NoError(t, db.Close())
	}
}

// A power loss before any write of a flush or a compaction leaves a state of the history.
func TestCrashDuringFlushAndCompaction(t *testing.T) {
	c := newCrasher()
	db := openFS(t, c)
	history := map[uint64][32]byte{}
	fillAndNote := func(from, to uint64) {
		for i := from; i <= to; i++ {
			fill(t, db, i, i)
			_, history[i] = digestOf(t, db)
		}
	}
	fillAndNote(1, 20)
	check.NoError(t, db.Flush())
	fillAndNote(21, 30)
	c.record(true)
	check.NoError(t, db.Flush())
	flushed := c.record(true)
	compact(t, db)
	c.record(false)
	check.NoError(t, db.Close())

	for i, p := range c.pictures {
		db := openFS(t, p.fs)
		a, digest := digestOf(t, db)
		if digest != history[a.Index] || a.Index < 20 || i >= flushed && a.Index < 30 {
			t.Fatalf("picture %d of %d (%d%%, at %s): at %d", i, len(c.pictures), p.percent, p.op, a.Index)
		}
		check.NoError(t, db.Close())
	}
}
