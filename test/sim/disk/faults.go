package disk

import (
	"errors"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// ErrInjected is the error of a write that a fault has hit.
var ErrInjected = errors.New("injected: input/output error")

// Faults is what is wrong with a disk.
type Faults struct {
	mu      sync.Mutex
	random  *rand.Rand
	sync    time.Duration               // a sync takes up to this
	least   time.Duration               // and at least this; see Throttle
	fails   float64                     // chance that a write of the log fails
	broken  bool                        // writes of the state's files fail
	stalled chan struct{}               // not nil: writes hang until it is closed
	meets   int                         // writes that hung, failed or were slow
	slow    int                         // those of them that were only slow
	trap    func(WriteKind, *Fate) bool // may change the fate of a write
	before  func(errorfs.Op)            // is called before each write of other files
}

// soundSync is the most that a sync takes on a sound disk.
const soundSync = 500 * time.Microsecond

func newDiskFaults(random *rand.Rand) *Faults {
	return &Faults{random: rand.New(rand.NewPCG(random.Uint64(), 1)), sync: soundSync}
}

func (f *Faults) set(change func(*Faults)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(f)
}

// Met counts the writes that have met a fault.
func (f *Faults) Met() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.meets
}

// Harmed reports whether a write has hung or failed. A slow one is no reason for a process to end.
func (f *Faults) Harmed() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.meets > f.slow
}

// SlowSyncs makes each sync of the log take a random time up to most.
func (f *Faults) SlowSyncs(most time.Duration) { f.Throttle(0, most) }

// Throttle is SlowSyncs for a disk that is never quick. Unless least is 0, a term or a vote also takes as
// many syncs as on a real disk.
func (f *Faults) Throttle(least, most time.Duration) {
	f.set(func(f *Faults) { f.least, f.sync = least, most })
}

// FailLog makes writes of the log fail with the given chance.
func (f *Faults) FailLog(chance float64) { f.set(func(f *Faults) { f.fails = chance }) }

// FailState makes all writes of the state's files fail.
func (f *Faults) FailState() { f.set(func(f *Faults) { f.broken = true }) }

// OnLogWrite lets trap change the fate of each write of the log. trap reports whether it did.
func (f *Faults) OnLogWrite(trap func(WriteKind, *Fate) bool) {
	f.set(func(f *Faults) { f.trap = trap })
}

// OnFileWrite calls before ahead of each write of the other files; nil ends that.
func (f *Faults) OnFileWrite(before func(errorfs.Op)) {
	f.set(func(f *Faults) { f.before = before })
}

// Stall makes writes hang until Heal.
func (f *Faults) Stall() {
	f.set(func(f *Faults) {
		if f.stalled == nil {
			f.stalled = make(chan struct{})
		}
	})
}

// Heal makes the disk sound.
func (f *Faults) Heal() {
	f.set(func(f *Faults) {
		if f.stalled != nil {
			close(f.stalled)
		}
		f.stalled = nil
		f.fails = 0
		f.broken = false
		f.least = 0
		f.sync = soundSync
	})
}

// wait returns when the disk does not hang.
func (f *Faults) wait() {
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
func (f *Faults) draw(kind WriteKind) Fate {
	f.mu.Lock()
	next := Fate{
		Took:      f.least + time.Duration(f.random.Int64N(int64(f.sync-f.least)+1)),
		written:   float64(f.random.IntN(3)) / 2,
		throttled: f.least > 0,
	}
	fails := f.random.Float64() < f.fails
	if fails && f.random.IntN(10) == 0 { // seldom, because it ends the process
		next.SyncErr = ErrInjected
	} else if fails {
		next.WriteErr = ErrInjected
	}
	if kind != Compaction && (fails || next.Took > soundSync) { // a compaction only removes files
		if f.meets++; !fails {
			f.slow++
		}
	}
	trap := f.trap
	f.mu.Unlock()
	if trap != nil && trap(kind, &next) {
		f.set(func(f *Faults) { f.meets++ })
	}
	return next
}

// MaybeError implements errorfs.Injector for the state's files. Only their
// writes fail, and never hang: Pebble's lock would hang with them, and a
// goroutine that waits for a lock does not let virtual time pass.
func (f *Faults) MaybeError(op errorfs.Op) error {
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
	if f.broken &&
		(op.Kind == errorfs.OpFileWrite || op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData || op.Kind == errorfs.OpCreate) {
		f.meets++
		return ErrInjected
	}
	return nil
}

// String implements errorfs.Injector.
func (f *Faults) String() string { return "faults of a simulated disk" }
