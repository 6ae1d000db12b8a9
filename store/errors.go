package store

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
)

// The errors of the store, for errors.Is. They also wrap their cause.
//
// Do not change the texts of ErrVersion, ErrStream and the errors of a StreamReader. When a node replays a log entry
// from a very old release (command set 1 or 2), package fsm may store such a text in the replicated state. Nodes with
// different texts would then have different states.
var (
	// ErrLocked: another process, or another DB in this process, has the directory open.
	ErrLocked = errors.New("store: directory is in use by another process")
	// ErrUnwritable: the directory cannot be created or written to. Nothing was changed.
	ErrUnwritable = errors.New("store: directory cannot be written")
	// ErrCorrupt: files are damaged or missing. Retrying does not help; see adviceCorrupt.
	ErrCorrupt = errors.New("store: state on disk is damaged")
	// ErrDamagedRows is the Damage of a state after KeepDamage. A Report of package cluster recognizes
	// it by this text.
	ErrDamagedRows = errors.New("damaged rows were kept")
	// ErrVersion: the state or stream was written in a format that this release does not know.
	ErrVersion = errors.New("store: written by another version of kgs; upgrade this node: run the version that wrote it, or a later one")
	// ErrStream: a snapshot stream is truncated, damaged, or not a snapshot stream.
	ErrStream = errors.New("store: bad snapshot stream")
	// ErrFailed: a write failed earlier (disk full or broken), so the store accepts no more
	// writes. Reads still work. Once the disk is repaired, open the store again, usually by
	// restarting the node.
	ErrFailed = errors.New("store: stopped after a disk failure")
	// ErrClosed: the DB or View is closed.
	ErrClosed = errors.New("store: closed")
	// ErrMisuse: the call violates the contract: rows outside a log entry, a second open batch,
	// an index that does not increase. This is a bug in the caller; nothing was written.
	ErrMisuse = errors.New("store: misuse")
)

const adviceCorrupt = "if the cluster has other members, run `kgs cluster rejoin --data-dir DIR`; " +
	"if it is the only member, run `kgs cluster recover --data-dir DIR`"

func corrupt(dir string, cause error) error {
	if errors.Is(cause, ErrCorrupt) {
		return cause // already reported
	}
	return fmt.Errorf("%w: %s: %w (%s)", ErrCorrupt, dir, withoutCarrier{cause}, adviceCorrupt)
}

// withoutCarrier hides the second line that Pebble adds to the text of a corruption error.
type withoutCarrier struct{ error }

func (e withoutCarrier) Unwrap() error { return e.error }

func (e withoutCarrier) Error() string {
	return strings.ReplaceAll(e.error.Error(), "\n<corruption detail carrier>", "")
}

// isDamage reports whether err shows a damaged file: a bad checksum or an early end.
func isDamage(err error) bool {
	return pebble.IsCorruptionError(err) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// isDiskFull reports whether a write failed for lack of disk space or quota.
func isDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// isShortage reports whether err comes from a lack of something, which says nothing about the files.
func isShortage(err error) bool {
	noDescriptor := errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
	return isDiskFull(err) || noDescriptor || errors.Is(err, syscall.ENOMEM)
}

// openError turns an error of pebble.Open into an error that tells the operator what to do. It treats "does not
// exist" as damage, because the error means that Pebble's manifest lists a file that is missing from the
// directory.
func openError(dir string, err error) error {
	switch {
	case isDamage(err), errors.Is(err, pebble.ErrDBDoesNotExist),
		errors.Is(err, pebble.ErrDBNotPristine), errors.Is(err, fs.ErrNotExist),
		strings.Contains(err.Error(), "object size mismatch"): // Pebble has no error value for a truncated table
		return corrupt(dir, err)
	case errors.Is(err, fs.ErrPermission):
		return fmt.Errorf("%w: %s: %w", ErrUnwritable, dir, err)
	}
	return fmt.Errorf("store: open %s: %w", dir, err)
}

// readError wraps an error of a read, and turns damage into ErrCorrupt. nil stays nil.
func readError(dir string, err error) error {
	if err == nil {
		return nil
	}
	if isDamage(err) {
		return corrupt(dir, err)
	}
	return fmt.Errorf("store: read %s: %w", dir, err)
}
