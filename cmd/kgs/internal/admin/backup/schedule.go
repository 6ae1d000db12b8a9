package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// Schedule holds a node's settings for scheduled backups.
type Schedule struct {
	dir      string
	interval time.Duration
	keep     int
	s3       s3Flags
	store    store    // set by Check
	outcome  *outcome // set by Check
}

// Register adds the flags.
func (f *Schedule) Register(flags *pflag.FlagSet) {
	flags.StringVar(&f.dir, "backup-dir", "", "`DIR` or s3://BUCKET/PATH to which this node writes backups of the cluster")
	flags.DurationVar(&f.interval, "backup-interval", 24*time.Hour, "interval between backups")
	flags.IntVar(&f.keep, "backup-keep", 7, "number of backups to keep")
	f.s3.register(flags)
}

// Check checks the settings, and must be called before Start and Report. It does not access the
// directory.
func (f *Schedule) Check() (err error) {
	f.outcome = &outcome{}

	switch {
	case f.dir == "":
	case f.interval < time.Second:
		return fmt.Errorf("--backup-interval %s: want at least 1s", f.interval)
	case f.keep < 1:
		return fmt.Errorf("--backup-keep %d: want 1 or more", f.keep)
	default:
		if f.store, err = f.s3.openStore(f.dir); err != nil {
			return fmt.Errorf("--backup-dir: %w", err)
		}
	}
	return nil
}

// Dir returns the value of --backup-dir, and whether that is in a bucket.
func (f *Schedule) Dir() (dir string, isBucket bool) { return f.dir, isS3(f.dir) }

// Start writes backups until ctx ends, if there is a directory for them. end waits until that has
// stopped.
func (f *Schedule) Start(ctx context.Context, node *cluster.Node, log hclog.Logger, registry prometheus.Registerer) (end func()) {
	if f.dir == "" {
		return func() {}
	}

	b, ended := f.newScheduler(log, registry), make(chan struct{})
	b.state, b.write = node.Machine().State, node.Backup
	b.catchUp = func(ctx context.Context) error { return node.CatchUp(ctx, cluster.Linearizable) }
	go func() {
		defer close(ended)
		b.run(ctx)
	}()
	return func() {
		select {
		case <-ended:
		case <-time.After(stopTimeout):
		}
	}
}

// Report returns the interval between backups, the time of the newest one, and why the latest
// attempt has failed. All are zero values without a directory. It is safe for concurrent use.
func (f *Schedule) Report() (interval time.Duration, newest time.Time, failure string) {
	if f.dir == "" {
		return 0, time.Time{}, ""
	}

	f.outcome.mu.Lock()
	defer f.outcome.mu.Unlock()
	return f.interval, f.outcome.newest, f.outcome.failure
}

// outcome is what the scheduler has last found.
type outcome struct {
	mu      sync.Mutex
	newest  time.Time
	failure string
}

func (o *outcome) setNewest(newest time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.newest = newest
}

func (o *outcome) setFailure(failure string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.failure = failure
}

// scheduler regularly writes a backup file to a store (a directory or a bucket), and removes the oldest files. The next
// backup is due one interval after the newest file in the store, whichever node wrote that file. So a restart causes no
// extra backup, and nodes that share the store take turns.
type scheduler struct {
	store store
	every time.Duration
	keep  int
	log   hclog.Logger

	state   func() (*pb.ClusterState, error) // of this node, which may lag
	catchUp func(context.Context) error
	write   func(context.Context, io.Writer) error

	outcome       *outcome
	last          prometheus.Gauge
	lastTimestamp prometheus.Gauge // last, under its newer name
	failed        prometheus.Counter
}

const (
	checkInterval  = time.Minute      // maximum interval between checks of the directory
	retryInterval  = 10 * time.Minute // interval after a failure
	behindInterval = 5 * time.Second  // interval while the node cannot catch up
	catchUpTimeout = time.Minute      // how long to wait until the node is up to date
	stopTimeout    = 5 * time.Second  // how long a shutdown waits for a running backup, whose disk may hang
	abandonedAfter = 24 * time.Hour   // age at which an incomplete backup is removed
)

func (f *Schedule) newScheduler(log hclog.Logger, registry prometheus.Registerer) *scheduler {
	b := &scheduler{
		store: f.store,
		every: f.interval,
		keep:  f.keep,
		log:   log.Named("backup"),

		outcome: f.outcome,
		last: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "kgs_backup_last_success_seconds", Help: "Unix time of the newest backup file in --backup-dir, or 0 if there is none."}),
		lastTimestamp: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "kgs_backup_last_success_timestamp_seconds", Help: "The same as kgs_backup_last_success_seconds, under the conventional name."}),
		failed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "kgs_backup_failures_total", Help: "Failures to write a scheduled backup, or to delete old ones, since the process started."}),
	}

	interval := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "kgs_backup_interval_seconds",
		Help: "The --backup-interval of this node.",
	}, f.interval.Seconds)

	registry.MustRegister(b.last, b.lastTimestamp, b.failed, interval)
	return b
}

// errBehind means that the node cannot catch up, usually because there is no leader. That is no
// failure of the backup: the health checks report it, and name the real cause.
var errBehind = errors.New("this node is not up to date")

// run writes backups until ctx ends.
func (b *scheduler) run(ctx context.Context) {
	wait := min(b.every, time.Second) // lets the node start up
	for cancelable.Sleep(ctx, wait) {
		wait = min(b.every, checkInterval)
		err := b.runDue(ctx)
		if errors.Is(err, errBehind) {
			wait = min(b.every, behindInterval)
			b.log.Debug("the scheduled backup waits", "reason", err)
			continue
		}
		if err == nil || ctx.Err() != nil {
			b.outcome.setFailure("")
			continue
		}

		wait = min(b.every, retryInterval)
		message := "scheduled backup failed"
		if _, only := err.(deleteError); only {
			message = "backups work, but old files remain"
		}
		b.failed.Inc()
		b.outcome.setFailure(message + ": " + display.OneLine(err))
		b.log.Error(message, "error", err, "again in", wait)
	}
}

// runDue writes a backup if one is due, and deletes surplus files. It returns a deleteError if
// nothing else failed.
func (b *scheduler) runDue(ctx context.Context) error {
	own, err := b.series()
	if err != nil || own == "" {
		return err
	}

	found, err := b.list(ctx, own)
	if err != nil || !b.isDue(found) && len(found.surplus(b.keep)) == 0 {
		return err
	}

	// After a start, the state may still be that from before a recovery, whose files this node
	// must not touch.
	fresh, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()

	if err := b.catchUp(fresh); err != nil {
		return fmt.Errorf("%w: %w", errBehind, err)
	}
	if own, err = b.series(); err != nil {
		return err
	}
	if found, err = b.list(ctx, own); err != nil { // also because another node may have begun meanwhile
		return err
	}

	undeleted := b.deleteSurplus(ctx, found) // first, because the backup may need the room
	if !b.isDue(found) {
		return undeleted
	}
	if err := b.writeBackup(ctx, own.name(time.Now())); err != nil {
		return errors.Join(err, undeleted)
	}
	if found, err = b.list(ctx, own); err != nil {
		return deleteError{err}
	}

	return b.deleteSurplus(ctx, found)
}

func (b *scheduler) series() (series, error) {
	state, err := b.state()
	return seriesOf(state), err
}

func (b *scheduler) isDue(found inventory) bool {
	return !found.isWriting && time.Since(found.newest) >= b.every
}

// list returns what the store has of a series, and updates the metrics.
func (b *scheduler) list(ctx context.Context, own series) (inventory, error) {
	files, err := b.store.List(ctx)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // the first backup creates the directory
		return inventory{}, err
	}
	found := own.inventoryOf(files)
	b.outcome.setNewest(found.newest)
	newest := float64(max(found.newest.Unix(), 0))
	b.last.Set(newest)
	b.lastTimestamp.Set(newest)
	return found, nil
}

func (b *scheduler) writeBackup(ctx context.Context, name string) error {
	info, err := b.store.Write(ctx, name, func(w io.Writer) error {
		fresh, cancel := context.WithTimeout(ctx, catchUpTimeout)
		defer cancel()

		// The write catches up again, and the leader may be gone by now.
		err := b.write(fresh, contextWriter{ctx, w})
		if errors.Is(err, cluster.ErrNoLeader) || errors.Is(err, cluster.ErrBusy) {
			return fmt.Errorf("%w: %w", errBehind, err)
		}
		return err
	})
	if err == nil {
		b.log.Info("written", "file", info.File, "bytes", info.Bytes, "index", info.Index, "links", info.Links)
	}
	return err
}

// deleteError means that surplus files remain.
type deleteError struct{ error }

// deleteSurplus tries every file, because one that is locked must not keep the others.
func (b *scheduler) deleteSurplus(ctx context.Context, found inventory) error {
	var failed []error
	for _, name := range found.surplus(b.keep) {
		if err := b.store.Remove(ctx, name); err != nil {
			failed = append(failed, err)
		}
	}
	if len(failed) == 0 {
		return nil
	}
	return deleteError{fmt.Errorf("cannot delete %s: %w", display.Plural(len(failed), "file"), failed[0])}
}

// contextWriter fails after ctx has ended, so that a backup does not delay a shutdown.
type contextWriter struct {
	ctx context.Context
	io.Writer
}

func (w contextWriter) Write(p []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, err
	}
	return w.Writer.Write(p)
}
