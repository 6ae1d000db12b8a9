package disk

import (
	"fmt"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// Files beside the log are written within an instant, so a power loss at a random time never finds
// one of their syncs missing. A judge of all file operations does, and so does a fault that cuts
// the power between two of them (Faults.OnFileWrite).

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
