package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/bucket"
)

// Schedule holds a node's settings for scheduled backups.
type Schedule struct {
	dir      string
	interval time.Duration
	keep     int
	s3       s3Flags
	store    store // set by Check
}

// Register adds the flags.
func (f *Schedule) Register(flags *pflag.FlagSet) {
	flags.StringVar(&f.dir, "backup-dir", "", "`DIR` or s3://BUCKET/PATH to which this node writes backups of the cluster")
	flags.DurationVar(&f.interval, "backup-interval", 24*time.Hour, "interval between backups")
	flags.IntVar(&f.keep, "backup-keep", 7, "number of backups to keep")
	f.s3.register(flags)
}

// Check checks the settings, and must be called before Start. It does not access the directory.
func (f *Schedule) Check() (err error) {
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

// Start writes backups until ctx ends, if there is a directory for them. end waits until that has
// stopped.
func (f *Schedule) Start(ctx context.Context, node *cluster.Node, log hclog.Logger, registry prometheus.Registerer) (end func()) {
	if f.dir == "" {
		return func() {}
	}
	b, ended := f.newScheduler(log, registry), make(chan struct{})
	b.cluster, b.write = node.Machine().ClusterID, node.Backup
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

// scheduler regularly writes a backup file to a store and removes the oldest ones. The age of the newest
// file determines when the next one is due. So a restart causes no extra backup, and nodes that share the
// store take turns.
type scheduler struct {
	store store
	every time.Duration
	keep  int
	log   hclog.Logger

	cluster func() string // cluster id; "" until the cluster is formed
	write   func(context.Context, io.Writer) error

	last          prometheus.Gauge
	lastTimestamp prometheus.Gauge // last, under its newer name
	failed        prometheus.Counter
}

const (
	checkInterval  = time.Minute      // maximum interval between checks of the directory
	retryInterval  = 10 * time.Minute // interval after a failure
	catchUpTimeout = time.Minute      // how long to wait until the node is up to date
	stopTimeout    = 5 * time.Second  // how long a shutdown waits for a running backup, whose disk may hang
	abandonedAfter = 24 * time.Hour   // age at which an incomplete backup is removed
	nameTime       = "20060102T150405Z"
)

func (f *Schedule) newScheduler(log hclog.Logger, registry prometheus.Registerer) *scheduler {
	b := &scheduler{
		store: f.store, every: f.interval, keep: f.keep, log: log.Named("backup"),
		last: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "kgs_backup_last_success_seconds", Help: "Unix time of the newest backup file in --backup-dir, or 0 if there is none."}),
		lastTimestamp: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "kgs_backup_last_success_timestamp_seconds", Help: "The same as kgs_backup_last_success_seconds, under the conventional name."}),
		failed: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "kgs_backup_failures_total", Help: "Scheduled backups that failed since the process started."}),
	}
	registry.MustRegister(b.last, b.lastTimestamp, b.failed)
	return b
}

// run writes backups until ctx ends.
func (b *scheduler) run(ctx context.Context) {
	wait := min(b.every, time.Second) // lets the node start up
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		wait = min(b.every, checkInterval)
		if b.cluster() == "" {
			continue
		}
		if err := b.runDue(ctx); err != nil && ctx.Err() == nil {
			b.failed.Inc()
			b.log.Error("scheduled backup failed", "error", err, "again in", min(b.every, retryInterval))
			wait = min(b.every, retryInterval)
		}
	}
}

// runDue writes a backup if one is due, and removes surplus backups.
func (b *scheduler) runDue(ctx context.Context) error {
	names, newest, busy, err := b.list(ctx)
	if !newest.IsZero() { // also if the next backup fails, or another node is writing it
		b.setLast(newest)
	}
	if err != nil || busy {
		return err
	}
	if now := time.Now().UTC(); now.Sub(newest) >= b.every {
		name := b.prefix() + now.Format(nameTime) + fileSuffix
		info, err := b.store.Write(ctx, name, func(w io.Writer) error {
			fresh, cancel := context.WithTimeout(ctx, catchUpTimeout)
			defer cancel()
			return b.write(fresh, contextWriter{ctx, w})
		})
		if err != nil {
			return err
		}
		b.log.Info("written", "file", info.File, "bytes", info.Bytes, "index", info.Index, "links", info.Links)
		names = append(names, name)
		b.setLast(now)
	}
	for ; len(names) > b.keep; names = names[1:] {
		err = errors.Join(err, b.store.Remove(ctx, names[0]))
	}
	return err
}

func (b *scheduler) setLast(t time.Time) {
	b.last.Set(float64(t.Unix()))
	b.lastTimestamp.Set(float64(t.Unix()))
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

const fileSuffix = ".backup"

// prefix is the prefix of this cluster's files. Other files are ignored.
func (b *scheduler) prefix() string { return "kgs-" + b.cluster() + "-" }

// list returns this cluster's backups, oldest first, the time of the newest one, and whether another node is
// writing one. It ignores files with a time in the future, which come from a wrong clock.
func (b *scheduler) list(ctx context.Context) (names []string, newest time.Time, busy bool, err error) {
	entries, err := b.store.List(ctx)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // the first backup creates the directory
		return nil, newest, false, err
	}
	for _, entry := range entries {
		busy = b.checkPart(ctx, entry) || busy
		stamp, ok := strings.CutPrefix(entry.Name, b.prefix())
		if !ok {
			continue
		}
		if stamp, ok = strings.CutSuffix(stamp, fileSuffix); !ok {
			continue
		}
		if made, err := time.Parse(nameTime, stamp); err == nil && !made.After(time.Now().Add(checkInterval)) {
			names = append(names, entry.Name)
			if made.After(newest) {
				newest = made
			}
		}
	}
	slices.Sort(names)
	return names, newest, busy, nil
}

// checkPart reports whether entry is a backup that is being written. It also removes incomplete ones that a crash
// left behind, after abandonedAfter.
func (b *scheduler) checkPart(ctx context.Context, entry bucket.File) bool {
	if !strings.HasPrefix(entry.Name, "."+b.prefix()) || !strings.HasSuffix(entry.Name, partSuffix) {
		return false
	}
	age := time.Since(entry.Modified)
	if age > abandonedAfter {
		_ = b.store.Remove(ctx, entry.Name) // retried at the next check
	}
	return age.Abs() < retryInterval // a time in the future must not prevent backups
}
