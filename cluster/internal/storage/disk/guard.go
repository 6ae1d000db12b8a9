// Package disk monitors the free space of a node's data directory, and writes files so that they
// survive a crash.
package disk

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/pace"
)

// ErrFull: there is too little free space.
var ErrFull = errors.New("disk full")

// maxReserve is the normal size of the reserve, which is the disk space that a node wants to keep free. If a
// quarter of the disk is less than maxReserve, the reserve is that quarter.
//
// With less free space than the reserve, the disk counts as full. With less than half of the reserve, the disk
// counts as completely full. The remaining space is then only for writes that must succeed: votes, raft's own
// entries, and the flushes and compactions of committed data.
const maxReserve = 64 << 20

const (
	// RetryInterval is the pause between attempts to write to a full disk.
	RetryInterval = 100 * time.Millisecond
	checkInterval = 100 * time.Millisecond // between checks of the free space
	// DoubtTime is how long a write that failed for lack of space outweighs the free space
	// reported by the file system, which does not include quotas.
	DoubtTime = 5 * time.Second
	// ballastRetry is the pause after a failure to create the ballast.
	ballastRetry = time.Minute
)

// ballastFile reserves disk space that the node can release for itself if another program fills
// the disk between two checks.
const ballastFile = "ballast"

// level tells how full the disk is.
type level int

const (
	levelRoomy          level = iota
	levelFull                 // below the reserve: as the leader, the node accepts no commands
	levelCompletelyFull       // below half of the reserve: the log accepts no commands either
)

// Guard monitors the free space of the data directory, so that the node stops growing before
// the disk is full.
type Guard struct {
	ctx       context.Context
	fs        vfs.FS
	dir, node string
	log       hclog.Logger
	ballast   atomic.Bool // the ballast file exists
	tryAgain  time.Time   // when to try to create it again; used by Run only

	// Changed is signaled when the disk becomes full, or has space again.
	Changed chan struct{}

	mu      sync.Mutex
	known   bool      // the file system reports its free space
	free    int64     // at the last check, without the missing part of the ballast and the entries logged since
	total   int64     // size of the file system
	reserve int64     // required free space
	noRoom  time.Time // when a write last failed for lack of space
	level   level
}

// NewGuard releases the ballast, because a start needs some space. It fails if there is still
// too little.
func NewGuard(ctx context.Context, fs vfs.FS, dir, node string, log hclog.Logger) (*Guard, error) {
	g := &Guard{ctx: ctx, fs: fs, dir: dir, node: node, log: log, Changed: make(chan struct{}, 1)}
	g.ballast.Store(true)
	g.release()
	g.measure()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.known && g.free+ballastOf(g.reserve) < g.reserve/16 {
		return nil, fmt.Errorf("%w on %s", ErrFull, g.describe())
	}
	return g, nil
}

// ballastOf returns the size of the ballast.
func ballastOf(reserve int64) int64 { return reserve / 4 }

// Run checks the free space until ctx ends.
func (g *Guard) Run(ctx context.Context) {
	for wait := checkInterval; ; wait = g.nextCheck() {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
		switch g.measure() {
		case levelRoomy:
			g.takeBallast()
		case levelCompletelyFull:
			g.release()
		}
	}
}

// nextCheck returns the time until the next check: longer if the disk is far from full.
func (g *Guard) nextCheck() time.Duration {
	const ample, rarely = 2 << 30, time.Second
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.level == levelRoomy && g.free > ample {
		return rarely
	}
	return checkInterval
}

// measure reads the free space from the file system and returns the new level.
func (g *Guard) measure() level {
	usage, err := g.fs.GetDiskUsage(g.dir)
	g.mu.Lock()
	defer g.mu.Unlock()

	if err == nil {
		g.known = true
		g.total = int64(usage.TotalBytes)
		g.reserve = int64(min(maxReserve, usage.TotalBytes/4))
		g.free = int64(usage.AvailBytes)
		if !g.ballast.Load() { // releasing the ballast must not admit more entries
			g.free -= ballastOf(g.reserve)
		}
		if g.free < g.reserve/2 { // this explains the failed write
			g.noRoom = time.Time{}
		}
	}

	g.judge()
	return g.level
}

// judge sets the level. The caller holds the lock. A full disk needs some additional free space
// before it is roomy again.
func (g *Guard) judge() {
	level, wanted := levelRoomy, g.reserve
	if g.level != levelRoomy {
		wanted += g.reserve / 4
	}

	switch {
	case !g.noRoom.IsZero() && time.Since(g.noRoom) < DoubtTime, g.known && g.free < g.reserve/2:
		level = levelCompletelyFull
	case g.known && g.free < wanted:
		level = levelFull
	}

	old := g.level
	g.level = level
	if level == old {
		return
	}

	if old == levelRoomy {
		g.log.Warn("the disk is full: this node accepts no commands until there is free space again", "free", g.free, "needed", g.reserve)
	} else if level == levelRoomy {
		g.log.Info("there is free disk space again", "free", g.free)
	}
	pace.Wake(g.Changed)
}

// describe returns the node, its free space and the required space. The caller holds the lock.
func (g *Guard) describe() string {
	return fmt.Sprintf("%s: %d bytes free, needs %d", g.node, max(g.free, 0), g.reserve)
}

// Fullness returns a description of a full disk, or "" if there is enough space. If
// completelyFull is set, the log accepts no commands.
func (g *Guard) Fullness() (text string, completelyFull bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.level == levelRoomy {
		return "", false
	}
	return g.describe(), g.level == levelCompletelyFull
}

// Free returns how much space the node may use; 0 if the file system does not report it.
func (g *Guard) Free() int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return max(g.free, 0)
}

// Total returns the size of the disk; 0 if the file system does not report it.
func (g *Guard) Total() int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.total
}

// Reserve returns the required free space; 0 if the file system does not report it.
func (g *Guard) Reserve() int64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.reserve
}

// Admit returns an error if the disk has too little space for the log to store these entries.
//
// Entries with commands are rejected if the disk already counts as completely full, or would after storing them
// (see maxReserve for the threshold). Raft's own entries, which take only a few bytes per election, are always
// accepted. So even if all disks are full, the cluster still has a leader, and reads work.
func (g *Guard) Admit(entries []*raft.Log) error {
	commands, bytes := false, 0
	for _, e := range entries {
		commands = commands || e.Type == raft.LogCommand
		bytes += len(e.Data)
	}

	g.mu.Lock()
	defer g.mu.Unlock()

	left := g.free - int64(bytes)
	if commands && (g.level == levelCompletelyFull || g.known && left < g.reserve/2) {
		return fmt.Errorf("%w on %s", ErrFull, g.describe())
	}

	g.free = left
	return nil
}

// RoomFor returns an error if writing that many bytes would leave less free space than the
// reserve. It is for writes that can wait, such as the snapshot of another node.
func (g *Guard) RoomFor(bytes int64) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.level != levelRoomy || g.known && g.free-bytes < g.reserve {
		return fmt.Errorf("%w on %s", ErrFull, g.describe())
	}
	return nil
}

// NoteFull records that a write failed for lack of space, regardless of the last check.
func (g *Guard) NoteFull() {
	g.release()
	g.mu.Lock()
	g.noRoom = time.Now()
	g.mu.Unlock()
	g.measure()
}

// Await is called after a write that must not fail has found no space. After a pause, it
// returns true to retry the write, or false once the node closes.
func (g *Guard) Await(error) bool {
	g.NoteFull()
	select {
	case <-time.After(RetryInterval):
	case <-g.ctx.Done():
	}
	return g.ctx.Err() == nil
}

// release deletes the ballast file to free its space.
func (g *Guard) release() {
	if g.ballast.CompareAndSwap(true, false) {
		g.fs.Remove(filepath.Join(g.dir, ballastFile)) // if this fails, there is no ballast
	}
}

// takeBallast creates the ballast file if it does not exist. If there is no space for it, or if
// the file system does not support preallocation, the node works without it.
func (g *Guard) takeBallast() {
	g.mu.Lock()
	size, known := ballastOf(g.reserve), g.known
	g.mu.Unlock()
	if !known || g.ballast.Load() || time.Now().Before(g.tryAgain) {
		return
	}

	g.tryAgain = time.Now().Add(ballastRetry)
	f, err := g.fs.Create(filepath.Join(g.dir, ballastFile), vfs.WriteCategoryUnspecified)
	if err != nil {
		return
	}

	err = errors.Join(f.Preallocate(0, size), f.Close())
	g.ballast.Store(true)
	if err != nil {
		g.release()
	} else {
		g.tryAgain = time.Time{}
	}
}

// IsFull reports whether a write failed for lack of disk space or quota. bbolt keeps only the
// text of an error that it meets while its file grows.
func IsFull(err error) bool {
	return err != nil &&
		slices.ContainsFunc([]syscall.Errno{syscall.ENOSPC, syscall.EDQUOT}, func(cause syscall.Errno) bool {
			return errors.Is(err, cause) || strings.Contains(err.Error(), cause.Error())
		})
}
