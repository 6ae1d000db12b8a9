package store

import (
	"cmp"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Logger receives the store's few messages: leftovers removed, restores, write stalls, disk
// failures. It may be called on any goroutine while Pebble holds locks, so it must not call the
// store.
type Logger interface {
	Infof(format string, args ...any)
	Errorf(format string, args ...any)
}

// Options are the options of Open. Only Dir is required.
type Options struct {
	Dir    string
	FS     vfs.FS // nil: the operating system's file system
	Logger Logger // nil: no logging

	// CacheBytes is the size of the block cache. 0 means 64 MiB. In a static binary (CGO_ENABLED=0), the cache is
	// part of the Go heap. The process then needs more memory than this, because the garbage collector lets the
	// heap grow beyond the live data. doc.go has measurements.
	CacheBytes int64
	// MemTableBytes is the size at which a memtable (Pebble's write buffer) is flushed. There are at most
	// memTablesMax memtables. Each starts at 256 KiB and doubles as needed.
	//
	// 0 chooses a size that depends on CacheBytes. For a cache of 64 MiB or more, the size is an eighth of the
	// cache, but between 16 and 64 MiB. For a smaller cache, it is a quarter of the cache, but at least 2 MiB.
	MemTableBytes uint64

	// OnFatal is called once, on its own goroutine, when the store stops accepting writes (ErrFailed): the disk is
	// full or broken, or a file is damaged. If OnFatal is nil, only Commit and Flush report the error.
	OnFatal func(error)

	// AwaitRoom is called, on any goroutine, with the error of a background write that found the disk full. It may
	// block. If it returns true, the write is retried. If it returns false, or if AwaitRoom is nil, the write
	// fails.
	AwaitRoom func(error) bool

	// RowsOnly opens a damaged state so that Rewrite can repair it. This works if the rows are intact, and the
	// damage is in other parts of the files, such as the bloom filters. The store then uses no bloom filters and
	// does not compact, so it is too slow to serve requests. If Dir contains only one state, Open also tolerates a
	// missing or damaged CURRENT-STATE file.
	RowsOnly bool

	// CheckPosition lets the caller verify the log position of an existing state, before Open changes any of the
	// state's files. If it returns an error, so does Open. It may be nil.
	//
	// The check matters because damage in Pebble's manifest (its list of files) can make the state appear as it was
	// at an earlier position. Open would then delete the newer files as unused, and lose their rows.
	CheckPosition func(Applied) error

	// Tests lower these sizes, so that a small state has many files in several levels.
	baseBytes   int64 // of the first level below level 0; 0 means lBaseBytes
	targetBytes int64 // the target size of files; 0 means the result of fileBytes
}

const (
	defaultCacheBytes    = 64 << 20
	smallMemTableBytes   = 2 << 20
	defaultMemTableBytes = 16 << 20
	largeMemTableBytes   = 64 << 20 // saves a sixth of the CPU time of writing links, through fewer compactions
	memTablesMax         = 3        // one being filled, two being flushed; Commit waits for a fourth
	bloomBitsPerKey      = 10

	// l0Compaction is Pebble's L0CompactionThreshold. With the value 10, Pebble compacts level 0 once that level has 5
	// sublevels (layers of overlapping files): the limit is half of the value.
	//
	// Pebble's default value is 4. A higher value makes compactions rarer. Compactions are expensive because kgs writes
	// random keys: level 0 overlaps all of the next level, so every compaction rewrites that whole level. Fewer, larger
	// compactions save a tenth of an import's CPU time. The cost is one more bloom filter check per read.
	l0Compaction = 10
	lBaseBytes   = 256 << 20

	// Pebble's default of 12 sublevels stalls writers during a long import. A stalled writer
	// blocks the state machine, so accept slightly slower reads instead.
	l0StopWrites = 64

	// maxOpenFiles is roughly how many files Pebble keeps open. It reopens any others when it reads them. A store
	// with 1.7 million links has about 70 files, so a higher limit gains nothing. Where ulimit -n is 1,024, a
	// higher limit would also leave fewer file descriptors for client connections.
	maxOpenFiles = 512

	// manifestBytes is the size from which Pebble may replace its manifest (its list of files) with a shorter one.
	// The default is 128 MiB. An erasure has to write that much to get a new manifest; see erase_manifest.go.
	manifestBytes = 32 << 10
)

// pebbleFormat is fixed, so that a library upgrade does not change the files. Nodes send them to each
// other, so a later format may be used only once the command set shows that all members know it.
const pebbleFormat = pebble.FormatValueSeparation

func (o Options) withDefaults() Options {
	if o.FS == nil {
		o.FS = vfs.Default
	}
	if o.Logger == nil {
		o.Logger = quiet{}
	}
	if o.CacheBytes <= 0 {
		o.CacheBytes = defaultCacheBytes
	}
	if o.MemTableBytes == 0 {
		least := min(max(o.CacheBytes/4, smallMemTableBytes), defaultMemTableBytes) // must leave room for blocks
		o.MemTableBytes = uint64(min(max(o.CacheBytes/8, least), largeMemTableBytes))
	}
	if o.baseBytes == 0 {
		o.baseBytes = lBaseBytes
	}
	if o.AwaitRoom == nil {
		o.AwaitRoom = func(error) bool { return false }
	}

	return o
}

type quiet struct{}

func (quiet) Infof(string, ...any)  {}
func (quiet) Errorf(string, ...any) {}

// newCache returns the block cache, which the current state shares with any state that a restore builds.
//
// Pebble subtracts the memory of its memtables (write buffers) from the cache's capacity (Cache.Reserve). One
// memtable always exists, so newCache makes the cache larger than CacheBytes by that memtable's size, up to 16 MiB.
// If the memtables need more memory than that, less than CacheBytes remains for blocks.
func (o Options) newCache() pebbleCache {
	return pebble.NewCache(o.CacheBytes + int64(min(o.MemTableBytes, defaultMemTableBytes)))
}

// draftRoom returns how many bytes to add to the block cache while a restore builds a new state (a Draft).
//
// Pebble subtracts the memory of its memtables (write buffers) from the cache's capacity. During a restore there are
// more memtables than usual: the Draft has its own, and the restore's scans keep old memtables alive. Without the extra
// bytes, a small cache could have no room left for blocks. Every lookup would then read a whole bloom filter from disk.
func (o Options) draftRoom() int {
	mib := max(8*int64(o.MemTableBytes)-o.CacheBytes, 0) >> 20 // Pebble mistakes a few bytes for a released reservation
	return int(mib << 20)
}

// fileBytes returns the target size of Pebble's files in one level. n is 0 for level 0, 1 for the next level that is in
// use, and so on.
//
// Pebble's default is 2 MiB in level 0, and doubles with each level. Such small files slow down lookups of random keys:
// an iterator keeps only one file of each level open, so most lookups must switch files in every level. So fileBytes
// returns at least an eighth of a memtable's size, for example 8 MiB with 64 MiB memtables.
//
// Do not raise that minimum, or the files' bloom filters may become too large to cache. The block cache is split into
// shards, and Pebble caches a filter only if it fits into one shard. On a machine with many cores, a shard can be as
// small as 4 MiB. With short rows, a filter takes up to a quarter of its file. So with 16 MiB files, every lookup on
// such a machine read the filter from disk, and took a millisecond.
func (o Options) fileBytes(n int) int64 {
	return max(2<<20<<n, int64(o.MemTableBytes/8))
}

// pebbleOptions returns the tuned Pebble options; doc.go has the measurements.
func pebbleOptions(o Options, cache pebbleCache) *pebble.Options {
	p := &pebble.Options{
		Cache:                       asCache(cache),
		DisableWAL:                  true, // the raft log is the WAL
		FormatMajorVersion:          pebbleFormat,
		MemTableSize:                o.MemTableBytes,
		MemTableStopWritesThreshold: memTablesMax,
		L0CompactionThreshold:       l0Compaction,
		LBaseMaxBytes:               o.baseBytes,
		L0StopWritesThreshold:       l0StopWrites,
		MaxManifestFileSize:         manifestBytes,
		MaxOpenFiles:                maxOpenFiles,
		CompactionConcurrencyRange:  func() (int, int) { return 1, 2 },
	}

	// Turn off the compactions that Pebble starts for files with many deletions. Counting visits deletes so many
	// rows that every flush would trigger such a compaction. The store does not need them, because a Batch or
	// Reader skips deleted rows (see gaps.go). The value is -1 because Pebble replaces 0 with its default.
	p.Experimental.TombstoneDenseCompactionThreshold = -1
	for i := range p.Levels {
		p.Levels[i].FilterPolicy = bloom.FilterPolicy(bloomBitsPerKey)
		p.TargetFileSizes[i] = cmp.Or(o.targetBytes, o.fileBytes(i))
	}
	return p
}

// completeOptions returns pebbleOptions with Pebble's defaults, for code that handles tables itself.
func completeOptions() *pebble.Options {
	o := Options{}.withDefaults()
	p := pebbleOptions(o, (*pebble.Cache)(nil))
	p.FS = o.FS // or Pebble would start to monitor a disk
	p.EnsureDefaults()
	return p
}
