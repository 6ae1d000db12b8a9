package disk

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/kgs-cluster/kgs/test/support/crashfs"
)

// Disk implements cluster.Disk for one process of a node. When the process
// dies, the next one gets a copy as it was at that moment; what the dead one
// still writes while it is taken down goes nowhere.
type Disk struct {
	files  *crashfs.FS
	Log    *Mirror
	Faults *Faults
	syncs  *syncJudge
}

// New returns an empty, sound disk whose log reports to a.
func New(random *rand.Rand, a *Archive) *Disk {
	d := &Disk{
		files:  crashfs.New(),
		Log:    &Mirror{archive: a},
		Faults: newDiskFaults(random),
		syncs:  newSyncJudge(),
	}
	d.Leave(Roomy)
	return d
}

// Where a node keeps its files.
const (
	DataDir      = "/data"
	SnapshotsDir = DataDir + "/snapshots"
)

// The free space of a disk. With Little a node starts, and stores nothing.
const (
	Roomy  = 2 << 30
	Scarce = 56 << 20 // a node follows, and does not want to lead
	Little = 20 << 20
)

// Leave sets the free space.
func (d *Disk) Leave(free uint64) {
	d.files.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: free, TotalBytes: 2 * Roomy})
}

// Heal makes the disk sound.
func (d *Disk) Heal() {
	d.Leave(Roomy)
	d.Faults.Heal()
}

// Files implements cluster.Disk.
func (d *Disk) Files() vfs.FS {
	return judgedFS{errorfs.Wrap(d.files, errorfs.Any(d.Faults, d.syncs)), d.syncs}
}

// MissedSync describes the first rename that a power loss could have undone, or returns "".
func (d *Disk) MissedSync() string { return d.syncs.verdict() }

// NewestSnapshot tells which entry the newest snapshot ends with.
func (d *Disk) NewestSnapshot() (index, term uint64) {
	names, _ := d.files.List(SnapshotsDir)
	for _, name := range names {
		var i, t uint64
		if _, err := fmt.Sscanf(name, "%d-%d-", &i, &t); err == nil && strings.HasSuffix(name, ".json") && i >= index {
			index, term = i, t
		}
	}
	return index, term
}

// End returns the newest entry in log and snapshots.
func (d *Disk) End() (term, index uint64) {
	index, term = d.NewestSnapshot()
	if last := d.Log.last(); last.Index >= index {
		index, term = last.Index, last.Term
	}
	return term, index
}

// IsAhead reports whether the disk's node would refuse its vote to that of the other disk.
func (d *Disk) IsAhead(other *Disk) bool {
	term, index := d.End()
	otherTerm, otherIndex := other.End()
	return term > otherTerm || term == otherTerm && index > otherIndex
}

// Crash returns the disk that the next process finds. After a power loss each block
// that was not synced is there with the given chance; after the mere death of
// the process (100) nothing is lost.
func (d *Disk) Crash(unsynced int, random *rand.Rand) *Disk {
	files := d.files.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: unsynced, RNG: random})
	next := &Disk{files: files, Log: d.Log.clone(), Faults: newDiskFaults(random), syncs: newSyncJudge()}
	next.Leave(Roomy)
	return next
}
