package sim

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// Files beside the log are written within an instant, so a power loss at a random time never finds
// one of their syncs missing. Two things do: a judge of all file operations, and a fault that cuts
// the power between two of them.

// syncJudge checks the rules by which a rename survives a power loss: the file's data is synced
// before, and its directory soon after.
type syncJudge struct {
	mu       sync.Mutex
	unsynced map[string]bool   // files that were written since their last sync
	renamed  map[string]rename // by directory, since its last sync
	broken   string            // the first violation
}

type rename struct {
	to string
	at time.Time
}

// syncedWithin is the time from a rename to the sync of its directory. These operations take no time.
const syncedWithin = time.Millisecond

func newSyncJudge() *syncJudge {
	return &syncJudge{unsynced: map[string]bool{}, renamed: map[string]rename{}}
}

// MaybeError implements errorfs.Injector. It only watches.
func (j *syncJudge) MaybeError(op errorfs.Op) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch op.Kind {
	case errorfs.OpFileWrite, errorfs.OpFileWriteAt:
		j.unsynced[op.Path] = true
	case errorfs.OpFileSync, errorfs.OpFileSyncData:
		j.checkDir(op.Path)
		delete(j.renamed, op.Path)
		fallthrough
	case errorfs.OpRemove, errorfs.OpCreate:
		delete(j.unsynced, op.Path)
	}
	return nil
}

// String implements errorfs.Injector.
func (j *syncJudge) String() string { return "the judge of syncs" }

// checkDir checks that no rename in the directory has been waiting for a sync. The caller holds mu.
func (j *syncJudge) checkDir(dir string) {
	if r, ok := j.renamed[dir]; ok && time.Since(r.at) > syncedWithin && j.broken == "" {
		j.broken = fmt.Sprintf("renamed a file to %s, and had not synced the directory %s later", r.to, time.Since(r.at))
	}
}

// verdict returns the first violation, or "".
func (j *syncJudge) verdict() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	for dir := range j.renamed {
		j.checkDir(dir)
	}
	return j.broken
}

// judgedFS shows the judge both names of a rename, which errorfs does not.
type judgedFS struct {
	vfs.FS
	judge *syncJudge
}

func (fs judgedFS) Rename(from, to string) error {
	if err := fs.FS.Rename(from, to); err != nil {
		return err
	}
	j, dir := fs.judge, fs.PathDir(to)
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.unsynced[from] && j.broken == "" {
		j.broken = fmt.Sprintf("renamed %s to %s with data that was not synced", from, to)
	}
	j.checkDir(dir)
	j.renamed[dir] = rename{to, time.Now()}
	return nil
}

// installOps is about the number of syncs and renames with which a node installs a snapshot.
const installOps = 20

// cutInstall: a follower needs a snapshot, and the power fails while it installs it.
var cutInstall = &fault{name: "the power fails while a snapshot is installed", alone: true, run: func(n *nemesis, name string) {
	p, before := n.healthy(n.follower)
	if p == nil || before.leader == nil {
		return
	}
	m := p.member
	n.killNow(name+", first", keepUnsynced, m)
	time.Sleep(time.Second)
	n.w.note("a snapshot: %s: %v", before.leader.member.id, before.leader.node.Snapshot())
	var left atomic.Int32
	var arrived atomic.Bool
	left.Store(int32(1 + n.random.IntN(1+n.random.IntN(installOps))))
	unsynced, sprung := n.random.IntN(3)*40, make(chan struct{})
	n.w.mu.Lock()
	faults := m.disk.faults
	n.w.mu.Unlock()
	faults.set(func(f *diskFaults) {
		f.before = func(op errorfs.Op) {
			if op.Kind == errorfs.OpCreate && strings.HasPrefix(op.Path, snapshotsDir) && strings.HasSuffix(op.Path, ".data") {
				arrived.Store(true)
			}
			durable := op.Kind == errorfs.OpRename || op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData
			if durable && arrived.Load() && left.Add(-1) == 0 {
				n.w.note("%s: %s, at %s", name, m.id, op.Path)
				n.w.end(n.w.processOf(m), unsynced)
				close(sprung)
			}
		}
	})
	n.w.start(m)
	select {
	case <-sprung:
		n.struck = true
	case <-time.After(2 * time.Second):
		n.struck = false
	}
	faults.set(func(f *diskFaults) { f.before = nil })
	time.Sleep(time.Millisecond) // in case it has sprung just now
	n.w.start(m)
}}

func (w *world) processOf(m *member) *process {
	w.mu.Lock()
	defer w.mu.Unlock()
	return m.process
}
