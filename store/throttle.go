package store

import (
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// compactionWrites is Pebble's category for the files that a compaction creates.
const compactionWrites vfs.DiskWriteCategory = "pebble-compaction"

const (
	// throttleBurst is how long a throttled compaction works before it pauses. A request that needs the same core
	// waits about that long.
	throttleBurst = 500 * time.Microsecond
	// throttleFactor is the length of a pause, as a multiple of the work before it.
	throttleFactor = 2
	// longestPause keeps a stall of the process from causing a still longer pause.
	longestPause = 10 * time.Millisecond
)

// throttledFile is a file that a compaction writes. While throttles is set, it makes the compaction pause between its
// writes, so that an erasure leaves most of a core and of the disk to clients.
type throttledFile struct {
	vfs.File
	throttles *atomic.Bool
	resumed   time.Time // zero until the first throttled write
}

func (f *throttledFile) Write(p []byte) (int, error) {
	if f.throttles.Load() {
		f.pause()
	}
	return f.File.Write(p)
}

func (f *throttledFile) pause() {
	if f.resumed.IsZero() {
		f.resumed = time.Now()
	}
	if worked := time.Since(f.resumed); worked >= throttleBurst {
		time.Sleep(min(throttleFactor*worked, longestPause))
		f.resumed = time.Now()
	}
}
