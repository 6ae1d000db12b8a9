package store

import (
	"cmp"
	"fmt"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// failure records the first background failure of one Pebble instance, such as a failed write. The failure is
// permanent, because only a new Open can tell what a failed fsync or a half-written manifest left on disk.
//
// The callback notify runs on a new goroutine, because Pebble holds locks while it reports the failure.
type failure struct {
	dir       string
	awaitRoom func(error) bool
	onDamage  func(error)   // runs before anybody can see the failure; must not call Pebble
	done      chan struct{} // closed by the first set

	mu     sync.Mutex
	cause  error
	err    error // ErrFailed with the cause
	notify func(error)

	opening   bool  // see whileOpening
	postponed error // the first damage that was found meanwhile
}

func newFailure(dir string, awaitRoom func(error) bool) *failure {
	return &failure{dir: dir, awaitRoom: awaitRoom, onDamage: func(error) {}, done: make(chan struct{})}
}

// set records a failure and reports whether it is the first.
func (f *failure) set(cause error) bool {
	f.mu.Lock()
	defer f.mu.Unlock()

	if f.err != nil {
		return false
	}
	if isDamage(cause) && f.opening {
		isFirst := f.postponed == nil
		f.postponed = cmp.Or(f.postponed, cause)
		return isFirst
	}
	if isDamage(cause) {
		f.onDamage(cause)
		cause = corrupt(f.dir, cause)
	}

	f.cause = cause
	f.err = fmt.Errorf("%w: %w", ErrFailed, cause)
	close(f.done)
	if f.notify != nil {
		go f.notify(f.err)
	}
	return true
}

// whileOpening runs open, which opens Pebble. If damage is found meanwhile, whileOpening records the failure
// only after open has returned.
//
// Pebble starts compactions and other jobs before its Open has written all files. If one of these jobs found
// damage and the failure were recorded at once, failStopFS would refuse Open's remaining writes. Pebble would
// then leave the jobs running, or panic.
func (f *failure) whileOpening(open func()) {
	f.mu.Lock()
	f.opening = true
	f.mu.Unlock()

	open()

	f.mu.Lock()
	f.opening = false
	damage := f.postponed
	f.mu.Unlock()

	if damage != nil {
		f.set(damage)
	}
}

// retryPause throttles Pebble after a failure, because Pebble retries the failed flush or compaction
// immediately and forever. The store sleeps this long when Pebble tries to create a file. That is a good
// place to sleep: each attempt starts by creating a file, and Pebble does not hold its main lock then.
const retryPause = 20 * time.Millisecond

// refuse delays and rejects a write attempt after the failure.
func (f *failure) refuse(err error) error {
	time.Sleep(retryPause)
	return err
}

// arm registers notify, and calls it if the failure has already happened. A state under
// construction is not armed: its failure only affects the Restore.
func (f *failure) arm(notify func(error)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.notify = notify
	if f.err != nil {
		go notify(f.err)
	}
}

func (f *failure) isArmed() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.notify != nil
}

func (f *failure) Err() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.err
}

// Cause is Err without ErrFailed, for a failure that does not stop the store.
func (f *failure) Cause() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.cause
}

// untilRoom calls write. If the disk is full, it retries for as long as Options.AwaitRoom returns true. If the
// store has already failed, untilRoom returns that failure without writing.
//
// untilRoom does not retry writes to a new state that a restore is still building, because that state's own files
// may be what fills the disk.
func (f *failure) untilRoom(write func() error) error {
	for {
		if err := f.Err(); err != nil {
			return err
		}
		if err := write(); !isDiskFull(err) || !f.isArmed() || !f.awaitRoom(err) {
			return err
		}
	}
}

// watchFailures makes Pebble report its background errors to f, instead of handling them itself.
// Recording an error in f wakes the callers that wait for Pebble, and stops all further writes (see
// failstop.go).
//
// Pebble v2.1.7's own handling does not suit a node:
//
//   - It retries a failed flush immediately and forever. Meanwhile Flush hangs, and so does Commit
//     once the memtables are full.
//   - If it cannot write the manifest or finds damage, it calls Fatalf, which by default exits the
//     process.
func watchFailures(f *failure, p *pebble.Options, log Logger) {
	p.Logger = fatalLogger{f: f, log: log}
	p.EventListener = &pebble.EventListener{
		BackgroundError: func(err error) {
			if f.set(err) {
				log.Errorf("store: background write failed: %v", err)
			}
		},
		DataCorruption: func(info pebble.DataCorruptionInfo) {
			if f.set(fmt.Errorf("%s: %w", info.Path, info.Details)) {
				log.Errorf("store: damaged file %s: %v", info.Path, info.Details)
			} else {
				time.Sleep(retryPause) // Pebble retries to read a table's statistics immediately and forever
			}
		},
		WriteStallBegin: func(info pebble.WriteStallBeginInfo) {
			log.Infof("store: commits are stalled: %s", info.Reason)
		},
		WriteStallEnd: func() { log.Infof("store: commits continue") },
	}
}

// fatalLogger receives Pebble's log messages and drops the informational ones. Unlike Pebble's default logger, it
// does not exit the process in Fatalf. That is safe: except in checks of its own invariants, Pebble follows each
// call of Fatalf by returning the error.
type fatalLogger struct {
	f   *failure
	log Logger
}

func (l fatalLogger) Infof(string, ...any) {}

func (l fatalLogger) Errorf(format string, args ...any) {
	if l.f.Err() == nil {
		l.log.Errorf(format, args...)
	}
}

func (l fatalLogger) Fatalf(format string, args ...any) {
	err := &fatalError{text: fmt.Sprintf(format, args...)}
	for _, a := range args {
		if cause, ok := a.(error); ok {
			err.cause = cause
		}
	}
	if l.f.set(err) {
		l.log.Errorf("store: %v", err)
	}
}

// fatalError keeps the cause of a Fatalf for errors.Is, although Pebble formats it with %s.
type fatalError struct {
	text  string
	cause error
}

func (e *fatalError) Error() string { return e.text }
func (e *fatalError) Unwrap() error { return e.cause }
