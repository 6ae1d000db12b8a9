package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// disk implements cluster.Disk for one process of a node. When the process
// dies, the next one gets a copy as it was at that moment; what the dead one
// still writes while it is taken down goes nowhere.
type disk struct {
	files  *vfs.MemFS
	log    *mirror
	faults *diskFaults
	syncs  *syncJudge
}

func newDisk(random *rand.Rand, a *archive) *disk {
	d := &disk{files: vfs.NewCrashableMem(), log: &mirror{archive: a}, faults: newDiskFaults(random), syncs: newSyncJudge()}
	d.leave(roomy)
	return d
}

// The free space of a disk. With little of it a node starts, and stores nothing.
const (
	roomy  = 2 << 30
	scarce = 56 << 20 // a node follows, and does not want to lead
	little = 20 << 20
)

// leave sets the free space.
func (d *disk) leave(free uint64) {
	d.files.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: free, TotalBytes: 2 * roomy})
}

// heal makes the disk sound.
func (d *disk) heal() {
	d.leave(roomy)
	d.faults.heal()
}

// Files implements cluster.Disk.
func (d *disk) Files() vfs.FS {
	return judgedFS{errorfs.Wrap(d.files, errorfs.Any(d.faults, d.syncs)), d.syncs}
}

// newestSnapshot tells which entry the newest snapshot ends with.
func (d *disk) newestSnapshot() (index, term uint64) {
	names, _ := d.files.List(snapshotsDir)
	for _, name := range names {
		var i, t uint64
		if _, err := fmt.Sscanf(name, "%d-%d-", &i, &t); err == nil && strings.HasSuffix(name, ".json") && i >= index {
			index, term = i, t
		}
	}
	return index, term
}

// end is the newest entry in log and snapshots.
func (d *disk) end() (term, index uint64) {
	index, term = d.newestSnapshot()
	if last := d.log.last(); last.Index >= index {
		index, term = last.Index, last.Term
	}
	return term, index
}

// isAhead: its node would not vote for that of the other disk.
func (d *disk) isAhead(other *disk) bool {
	term, index := d.end()
	otherTerm, otherIndex := other.end()
	return term > otherTerm || term == otherTerm && index > otherIndex
}

// crash is the disk that the next process finds. After a power loss each block
// that was not synced is there with the given chance; after the mere death of
// the process (100) nothing is lost.
func (d *disk) crash(unsynced int, random *rand.Rand) *disk {
	files := d.files.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: unsynced, RNG: random})
	next := &disk{files: files, log: d.log.clone(), faults: newDiskFaults(random), syncs: newSyncJudge()}
	next.leave(roomy)
	return next
}

var errInjected = errors.New("injected: input/output error")

// diskFaults is what is wrong with a disk.
type diskFaults struct {
	mu      sync.Mutex
	random  *rand.Rand
	sync    time.Duration          // a sync takes up to this
	fails   float64                // chance that a write of the log fails
	broken  bool                   // writes of the state's files fail
	stalled chan struct{}          // not nil: writes hang until it is closed
	meets   int                    // writes that hung, failed or were slow
	slow    int                    // those of them that were only slow
	trap    func(writeKind, *fate) // may change the fate of a write
	before  func(errorfs.Op)       // is called before each write of other files
}

// soundSync is the most that a sync takes on a sound disk.
const soundSync = 500 * time.Microsecond

func newDiskFaults(random *rand.Rand) *diskFaults {
	return &diskFaults{random: rand.New(rand.NewPCG(random.Uint64(), 1)), sync: soundSync}
}

func (f *diskFaults) set(change func(*diskFaults)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(f)
}

// met counts the writes that have met a fault.
func (f *diskFaults) met() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.meets
}

// harmed reports whether a write has hung or failed. A slow one is no reason for a process to end.
func (f *diskFaults) harmed() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.meets > f.slow
}

// stall makes writes hang until heal.
func (f *diskFaults) stall() {
	f.set(func(f *diskFaults) {
		if f.stalled == nil {
			f.stalled = make(chan struct{})
		}
	})
}

// heal makes the disk sound.
func (f *diskFaults) heal() {
	f.set(func(f *diskFaults) {
		if f.stalled != nil {
			close(f.stalled)
		}
		f.stalled, f.fails, f.broken, f.sync = nil, 0, false, soundSync
	})
}

// wait returns when the disk does not hang.
func (f *diskFaults) wait() {
	for {
		f.mu.Lock()
		stalled := f.stalled
		if stalled != nil {
			f.meets++
		}
		f.mu.Unlock()
		if stalled == nil {
			return
		}
		<-stalled
	}
}

// draw decides the fate of one write of the log.
func (f *diskFaults) draw(kind writeKind) fate {
	f.mu.Lock()
	next := fate{took: time.Duration(f.random.Int64N(int64(f.sync) + 1)), written: float64(f.random.IntN(3)) / 2}
	fails := f.random.Float64() < f.fails
	if fails && f.random.IntN(10) == 0 { // seldom, because it ends the process
		next.syncErr = errInjected
	} else if fails {
		next.writeErr = errInjected
	}
	if kind != compaction && (fails || next.took > soundSync) { // a compaction only removes files
		if f.meets++; !fails {
			f.slow++
		}
	}
	trap := f.trap
	f.mu.Unlock()
	if trap != nil {
		trap(kind, &next)
	}
	return next
}

// MaybeError implements errorfs.Injector for the state's files. Only their
// writes fail, and never hang: Pebble's lock would hang with them, and a
// goroutine that waits for a lock does not let virtual time pass.
func (f *diskFaults) MaybeError(op errorfs.Op) error {
	if op.Kind.ReadOrWrite() == errorfs.OpIsRead {
		return nil
	}
	f.mu.Lock()
	if before := f.before; before != nil {
		f.mu.Unlock()
		before(op)
		f.mu.Lock()
	}
	defer f.mu.Unlock()
	if f.broken && (op.Kind == errorfs.OpFileWrite || op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData || op.Kind == errorfs.OpCreate) {
		f.meets++
		return errInjected
	}
	return nil
}

// String implements errorfs.Injector.
func (f *diskFaults) String() string { return "faults of a simulated disk" }
