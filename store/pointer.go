package store

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// The layout of Options.Dir:
//
//	LOCK             held while open
//	CURRENT-STATE    "state-000007\n": the name of the current state directory
//	state-000007/    the current state: a Pebble database, and the files that record any damage to it
//	state-000008/    temporary: a Draft, a Checkpoint, a state that Restore is building, or a leftover of these
const (
	lockName      = "LOCK"
	pointerName   = "CURRENT-STATE"
	pointerTemp   = pointerName + ".tmp"
	statePrefix   = "state-"
	stateFormat   = statePrefix + "%06d"
	firstState    = 1
	pointerMaxLen = 64
)

func stateName(n uint64) string { return fmt.Sprintf(stateFormat, n) }

func parseStateName(name string) (n uint64, ok bool) {
	n, err := strconv.ParseUint(strings.TrimPrefix(name, statePrefix), 10, 64)
	return n, err == nil && n > 0 && stateName(n) == name
}

// findCurrent is readPointer, but also checks the result against the directories of the states.
func findCurrent(fsys vfs.FS, dir string) (n uint64, ok bool, err error) {
	n, ok, err = readPointer(fsys, dir)
	if err != nil {
		return 0, false, err
	}
	states, err := listStates(fsys, dir)
	if err != nil {
		return 0, false, err
	}

	if ok && !slices.Contains(states, n) {
		return 0, false, corrupt(dir, fmt.Errorf("%s refers to %s, which is missing", pointerName, stateName(n)))
	}
	for _, found := range states {
		if !ok && found != firstState {
			return 0, false, corrupt(dir, fmt.Errorf("%s exists, but %s is missing", stateName(found), pointerName))
		}
	}
	return n, ok, nil
}

// readPointer returns the number of the current state. ok is false if there is no pointer yet.
func readPointer(fsys vfs.FS, dir string) (n uint64, ok bool, err error) {
	path := fsys.PathJoin(dir, pointerName)
	f, err := fsys.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, false, nil
	}
	if err != nil {
		return 0, false, fmt.Errorf("store: read %s: %w", path, err)
	}

	b, err := io.ReadAll(io.LimitReader(f, pointerMaxLen))
	if err = errors.Join(err, f.Close()); err != nil {
		return 0, false, fmt.Errorf("store: read %s: %w", path, err)
	}

	name, complete := strings.CutSuffix(string(b), "\n")
	n, ok = parseStateName(name)
	if !ok || !complete {
		return 0, false, corrupt(path, fmt.Errorf("it contains %q, which is not the name of a state", b))
	}
	return n, true, nil
}

// writePointer makes state n the current state, by renaming a new file to CURRENT-STATE. If it returns an
// error and renamed is false, nothing has changed. If it returns an error and renamed is true, the rename
// succeeded but could not be synced, so a power loss could leave either the old or the new state current.
func writePointer(fsys vfs.FS, dir string, n uint64) (renamed bool, err error) {
	temp := fsys.PathJoin(dir, pointerTemp)
	if err := writeSynced(fsys, temp, []byte(stateName(n)+"\n")); err != nil {
		return false, errors.Join(fmt.Errorf("store: write %s: %w", temp, err), removeIfThere(fsys, temp))
	}
	if err := fsys.Rename(temp, fsys.PathJoin(dir, pointerName)); err != nil {
		return false, errors.Join(fmt.Errorf("store: rename %s: %w", temp, err), removeIfThere(fsys, temp))
	}
	return true, syncDir(fsys, dir)
}

func writeSynced(fsys vfs.FS, path string, b []byte) error {
	f, err := fsys.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

func removeIfThere(fsys vfs.FS, path string) error {
	if err := fsys.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func syncDir(fsys vfs.FS, dir string) error {
	d, err := fsys.OpenDir(dir)
	if err != nil {
		return fmt.Errorf("store: sync %s: %w", dir, err)
	}
	if err := errors.Join(d.Sync(), d.Close()); err != nil {
		return fmt.Errorf("store: sync %s: %w", dir, err)
	}
	return nil
}

// listStates returns the numbers of the state directories in dir.
func listStates(fsys vfs.FS, dir string) ([]uint64, error) {
	names, err := fsys.List(dir)
	if err != nil {
		return nil, fmt.Errorf("store: list %s: %w", dir, err)
	}
	var states []uint64
	for _, name := range names {
		if n, ok := parseStateName(name); ok {
			states = append(states, n)
		}
	}
	return states, nil
}
