package repair

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/snapshots"
)

// A repair uses three folders in the data directory, one after the other:
//
//	repair.tmp/     The new files are written to its subfolder new/. After a crash, the next repair starts over.
//	repair.ready/   The same folder, renamed once the new files are complete. Finish moves the old files into
//	                this folder, and moves the files from new/ into their place.
//	damaged-N/      The same folder, renamed again at the end. It holds the old files.
const (
	draftDir = "repair.tmp"
	readyDir = "repair.ready" // an admin may well name a folder "repair"
	newDir   = "new"
)

// Install writes the new files and switches to them. It returns the name of the folder with the
// old ones. The state must not have changed since Examine, except by entries of p.Log.
func (p *Plan) Install(d Dir) (aside string, err error) {
	files, draft := vfs.Default, filepath.Join(d.Path, draftDir)
	if err := files.RemoveAll(draft); err != nil {
		return "", err
	}

	snaps, err := snapshots.New(files, filepath.Join(draft, newDir, snapshotsDir), d.DB)
	if err == nil && p.Base.Index > 0 {
		err = snaps.Record(p.Base, p.Members)
	}
	if err == nil && p.ReplacesState {
		err = disk.MakeDir(files, filepath.Join(draft, newDir, stateDir))
	}
	if err == nil {
		err = p.writeLog(filepath.Join(draft, newDir, logDir))
	}
	if err != nil {
		return "", errors.Join(err, files.RemoveAll(draft))
	}
	if err := move(files, draft, filepath.Join(d.Path, readyDir)); err != nil {
		return "", err
	}

	return Finish(files, d.Path)
}

func (p *Plan) writeLog(dir string) (err error) {
	log, err := raftlog.OpenFile(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, log.Close()) }()
	term, err1 := p.Log.GetUint64(raftlog.CurrentTermKey)
	last, err2 := p.Log.LastIndex()
	if err := errors.Join(err1, err2, log.SetUint64(raftlog.CurrentTermKey, term)); err != nil {
		return err
	}
	return raftlog.CopyEntries(p.Log, log, p.Base.Index+1, last, func(int64) error { return nil })
}

// Finish completes a repair that has written all its new files: it moves the new files into place, and returns the
// name of the folder that holds the old files. It returns "" if no such repair is pending. Call Finish before
// anything reads the state, the log or the snapshots.
func Finish(files vfs.FS, dir string) (aside string, err error) {
	ready := filepath.Join(dir, readyDir)
	if _, err := files.Stat(ready); errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}

	for _, name := range []string{logDir, snapshotsDir, stateDir} {
		fresh, path := filepath.Join(ready, newDir, name), filepath.Join(dir, name)
		if _, err := files.Stat(fresh); errors.Is(err, fs.ErrNotExist) {
			continue // it is in its place
		}
		if err := move(files, path, filepath.Join(ready, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
		if err := move(files, fresh, path); err != nil {
			return "", err
		}
	}

	if err := files.Remove(filepath.Join(ready, newDir)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	return SetAside(files, dir, readyDir, "damaged")
}

// SetAside renames an entry of dir to the first free name of the form prefix-N, and returns
// that name.
func SetAside(files vfs.FS, dir, name, prefix string) (string, error) {
	for n := 1; ; n++ {
		aside := fmt.Sprintf("%s-%d", prefix, n)
		if _, err := files.Stat(filepath.Join(dir, aside)); errors.Is(err, fs.ErrNotExist) {
			return aside, move(files, filepath.Join(dir, name), filepath.Join(dir, aside))
		} else if err != nil {
			return "", err
		}
	}
}

// move renames durably.
func move(files vfs.FS, from, to string) error {
	if err := files.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(disk.SyncDir(files, filepath.Dir(to)), disk.SyncDir(files, filepath.Dir(from)))
}
