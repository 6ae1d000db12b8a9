package store

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// The files that record damage. They are in the state's directory, so whatever replaces the state
// removes them.
const (
	damageName     = "DAMAGE"       // why a file could not be read
	keptDamageName = "DAMAGED-ROWS" // the cause of KeepDamage
)

// damageRecord remembers why a file of a state could not be read. It outlasts a restart, because
// the read usually stops the node, and the next start reads too little to find the damage again.
type damageRecord struct {
	fs  vfs.FS
	dir string
	log Logger

	found   firstError // since Open, or kept by KeepDamage
	earlier firstError // before Open, until forgetEarlier

	writing sync.Mutex // held while the file changes; Err must not wait for a failing disk
}

// load reads what earlier processes have recorded, and reports whether they have kept damaged rows.
func (r *damageRecord) load() (hasKeptRows bool, err error) {
	cause, exists, err := readCause(r.fs, r.dir, damageName)
	if err != nil {
		return false, err
	}
	if exists {
		r.earlier.set(fmt.Errorf("before the last start: %s", cause))
	}

	cause, hasKeptRows, err = readCause(r.fs, r.dir, keptDamageName)
	if hasKeptRows {
		r.found.set(fmt.Errorf("%w: %s", ErrDamagedRows, cause))
	}
	return hasKeptRows, err
}

// readCause returns the content of a file that records damage.
func readCause(fsys vfs.FS, dir, name string) (cause string, exists bool, err error) {
	const maxLen = 1024

	file, err := fsys.Open(fsys.PathJoin(dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return "", false, nil
	}
	if err != nil {
		return "", false, err
	}
	defer file.Close()

	text, _ := io.ReadAll(io.LimitReader(file, maxLen)) // the file counts even without its text
	return string(text), true, nil
}

// Err returns the recorded damage, or nil.
func (r *damageRecord) Err() error { return cmp.Or(r.found.Err(), r.earlier.Err()) }

// note records the first damage since Open. It does not call Pebble.
func (r *damageRecord) note(cause error) {
	r.writing.Lock()
	defer r.writing.Unlock()

	if r.found.Err() != nil {
		return
	}
	text, _, _ := strings.Cut(cause.Error(), "\n")
	r.found.set(errors.New(text))

	if err := r.write(damageName, text); err != nil {
		r.log.Errorf("store: cannot record the damage, so the next start may not warn of it: %v", err)
	}
}

func (r *damageRecord) write(name, cause string) error {
	if err := writeSynced(r.fs, r.fs.PathJoin(r.dir, name), []byte(cause)); err != nil {
		return err
	}
	return syncDir(r.fs, r.dir)
}

// forgetEarlier removes the damage from before Open, unless a read has failed again since.
func (r *damageRecord) forgetEarlier() error {
	r.writing.Lock()
	defer r.writing.Unlock()

	if r.found.Err() != nil {
		return nil
	}

	// The directory is not synced: after a power loss, the next start only repeats the check.
	if err := removeIfThere(r.fs, r.fs.PathJoin(r.dir, damageName)); err != nil {
		return err
	}
	r.earlier.clear()
	return nil
}

// firstError keeps the first error that it is given.
type firstError struct{ err atomic.Pointer[error] }

func (f *firstError) set(err error) { f.err.CompareAndSwap(nil, &err) }

func (f *firstError) clear() { f.err.Store(nil) }

func (f *firstError) Err() error {
	if err := f.err.Load(); err != nil {
		return *err
	}
	return nil
}
