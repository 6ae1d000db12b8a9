package identity

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
)

// This file lets a node start over as a new member when its data is no longer usable, for example after
// damage. The cluster recognizes a data directory by a random "disk id", so the directory gets a new one. The
// old data is kept in a subdirectory, because the directory itself may be a mount point, which cannot be
// renamed. The steps are:
//
//  1. Successor chooses the new disk id, and saves it in planFile. A retry reuses the saved id, because the
//     cluster may already know it.
//  2. The caller asks the cluster to replace the member. Nothing else changes until the cluster agrees.
//  3. Replace saves the subdirectory's name in planFile, and moves the old data there. Then it renames planFile to
//     NameFile, which gives the directory its new disk id. After a crash in this step, Open completes the step.

const planFile = "rejoin.json"

// plan is the content of planFile before step 3.
type plan struct {
	Name
	Requested bool `json:"requested,omitempty"`
	Forced    bool `json:"forced,omitempty"`
}

// RequestRejoin records that, at its next start, the node must set its data aside and join the cluster again as a
// new member.
//
// If the other members were rolled back to old copies of their data, this node may have the only copy of the later
// changes, and normally refuses to rejoin. With force, it rejoins anyway.
func (f *File) RequestRejoin(force bool) error {
	next, err := f.Successor()
	if err != nil {
		return err
	}
	// Replace renames planFile, so the request disappears once it is carried out.
	return f.write(planFile, plan{Name: next, Requested: true, Forced: force})
}

// IsRejoinForced reports whether RequestRejoin was last called with force.
func (f *File) IsRejoinForced() bool {
	planned, err := readJSON[plan](f.fs, f.dir, planFile)
	return err == nil && planned.Forced
}

// RejoinRequest returns the path of the file with a directory's request, or "" if there is none.
func RejoinRequest(files vfs.FS, dir string) string {
	planned, err := readJSON[plan](files, dir, planFile)
	if err != nil || !planned.Requested {
		return ""
	}
	return filepath.Join(dir, planFile)
}

// WithdrawRejoin undoes RequestRejoin.
func (f *File) WithdrawRejoin() error {
	path := RejoinRequest(f.fs, f.dir)
	if path == "" {
		return nil
	}

	if err := f.fs.Remove(path); err != nil {
		return err
	}
	return disk.SyncDir(f.fs, f.dir)
}

// dataDirs are the directories in which a node keeps its data.
var dataDirs = []string{"raft", "snapshots", "state"}

func hasData(files vfs.FS, dir string) bool {
	return slices.ContainsFunc(dataDirs, func(name string) bool {
		content, _ := files.List(filepath.Join(dir, name))
		return len(content) > 0
	})
}

// Successor returns the name that the directory will have after Replace.
func (f *File) Successor() (Name, error) {
	old := f.Name()
	planned, err := readJSON[Name](f.fs, f.dir, planFile)
	if err == nil && planned.Replaces == old.Disk {
		return planned, nil
	}

	next := Name{Node: old.Node, Disk: RandomID(), Replaces: old.Disk}
	return next, f.write(planFile, next)
}

// HasSuccessor reports whether Successor has drawn a name, which the cluster may therefore know.
func (f *File) HasSuccessor() bool {
	planned, err := readJSON[Name](f.fs, f.dir, planFile)
	return err == nil && planned.Replaces == f.Name().Disk
}

// Replace moves the data to a subdirectory, whose path it returns, and gives the directory the
// name that Successor has returned.
func (f *File) Replace(next Name, now time.Time) (aside string, err error) {
	next.Aside = "damaged-" + now.UTC().Format("20060102T150405.000Z")
	if err := errors.Join(f.Sync(), f.write(planFile, next)); err != nil {
		return "", err
	}
	return filepath.Join(f.dir, next.Aside), f.moveAside(next)
}

// replacement returns the new name if a Replace has begun and is not complete.
func replacement(files vfs.FS, dir string) (next Name, ok bool) {
	next, err := readJSON[Name](files, dir, planFile)
	return next, err == nil && next.Aside != ""
}

// moveAside does step 3 once planFile names the subdirectory. It can be repeated after a crash at
// any point.
func (f *File) moveAside(next Name) error {
	if err := disk.MakeDir(f.fs, filepath.Join(f.dir, next.Aside)); err != nil {
		return err
	}

	// historyFile stays here, because the node needs the peers' addresses. The old data gets a copy, so that
	// it can never be mistaken for a member.
	old, err := readJSON[history](f.fs, f.dir, historyFile)
	if err == nil {
		err = f.write(filepath.Join(next.Aside, historyFile), old)
	}
	if err != nil && !isMissingOrDamaged(err) {
		return err
	}

	if err := f.moveData(next); err != nil {
		return err
	}
	if err := f.fs.Rename(filepath.Join(f.dir, planFile), filepath.Join(f.dir, NameFile)); err != nil {
		return err
	}

	f.inNameFile = history{Name: next}
	f.history = history{Name: next, Peers: old.peersWithoutProgress()}
	f.dirty = true
	if err := disk.SyncDir(f.fs, f.dir); err != nil {
		return err
	}

	// historyFile still has the old name, which would return if NameFile were lost.
	return f.Sync()
}

// moveData moves the old name and data to the subdirectory, durably.
func (f *File) moveData(next Name) error {
	aside := filepath.Join(f.dir, next.Aside)

	// A power loss during the rename of planFile may leave both files. NameFile is then the new one.
	names := dataDirs
	if stored, _ := readJSON[Name](f.fs, f.dir, NameFile); stored != next {
		names = append([]string{NameFile}, dataDirs...)
	}

	for _, name := range names {
		err := f.fs.Rename(filepath.Join(f.dir, name), filepath.Join(aside, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}

	// The data must be there before it is gone from here.
	if err := disk.SyncDir(f.fs, aside); err != nil {
		return err
	}
	return disk.SyncDir(f.fs, f.dir)
}
