package main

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

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/bucket"
)

// backups regularly writes a backup file to a store and removes the oldest ones. The age of the newest
// file determines when the next one is due. So a restart causes no extra backup, and nodes that share the
// store take turns.
type backups struct {
	store backupStore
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
	backupLook  = time.Minute      // maximum interval between checks of the directory
	backupAgain = 10 * time.Minute // interval after a failure
	backupFresh = time.Minute      // how long to wait until the node is up to date
	backupStop  = 5 * time.Second  // how long a shutdown waits for a running backup, whose disk may hang
	backupLeft  = 24 * time.Hour   // age at which an incomplete backup is removed
	backupTime  = "20060102T150405Z"
)

// startBackups writes backups until ctx ends, if there is a directory for them. end waits until that has
// stopped.
func (f *serveFlags) startBackups(ctx context.Context, node *cluster.Node, log hclog.Logger, registry prometheus.Registerer) (end func()) {
	if f.backupDir == "" {
		return func() {}
	}
	b, ended := f.newBackups(log, registry), make(chan struct{})
	b.cluster, b.write = node.Machine().ClusterID, node.Backup
	go func() {
		defer close(ended)
		b.run(ctx)
	}()
	return func() {
		select {
		case <-ended:
		case <-time.After(backupStop):
		}
	}
}

func (f *serveFlags) newBackups(log hclog.Logger, registry prometheus.Registerer) *backups {
	b := &backups{
		store: f.backupStore, every: f.backupInterval, keep: f.backupKeep, log: log.Named("backup"),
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
func (b *backups) run(ctx context.Context) {
	wait := min(b.every, time.Second) // lets the node start up
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
		wait = min(b.every, backupLook)
		if b.cluster() == "" {
			continue
		}
		if err := b.runDue(ctx); err != nil && ctx.Err() == nil {
			b.failed.Inc()
			b.log.Error("scheduled backup failed", "error", err, "again in", min(b.every, backupAgain))
			wait = min(b.every, backupAgain)
		}
	}
}

// runDue writes a backup if one is due, and removes surplus backups.
func (b *backups) runDue(ctx context.Context) error {
	names, newest, busy, err := b.list(ctx)
	if !newest.IsZero() { // also if the next backup fails, or another node is writing it
		b.setLast(newest)
	}
	if err != nil || busy {
		return err
	}
	if now := time.Now().UTC(); now.Sub(newest) >= b.every {
		name := b.prefix() + now.Format(backupTime) + backupSuffix
		info, err := b.store.Write(ctx, name, func(w io.Writer) error {
			fresh, cancel := context.WithTimeout(ctx, backupFresh)
			defer cancel()
			return b.write(fresh, writerUntil{ctx, w})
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

func (b *backups) setLast(t time.Time) {
	b.last.Set(float64(t.Unix()))
	b.lastTimestamp.Set(float64(t.Unix()))
}

// writerUntil fails after ctx has ended, so that a backup does not delay a shutdown.
type writerUntil struct {
	ctx context.Context
	io.Writer
}

func (w writerUntil) Write(p []byte) (int, error) {
	if err := w.ctx.Err(); err != nil {
		return 0, err
	}
	return w.Writer.Write(p)
}

const backupSuffix = ".backup"

// prefix is the prefix of this cluster's files. Other files are ignored.
func (b *backups) prefix() string { return "kgs-" + b.cluster() + "-" }

// list returns this cluster's backups, oldest first, the time of the newest one, and whether another node is
// writing one. It ignores files with a time in the future, which come from a wrong clock.
func (b *backups) list(ctx context.Context) (names []string, newest time.Time, busy bool, err error) {
	entries, err := b.store.List(ctx)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // the first backup creates the directory
		return nil, newest, false, err
	}
	for _, entry := range entries {
		busy = b.isPart(ctx, entry) || busy
		stamp, ok := strings.CutPrefix(entry.Name, b.prefix())
		if !ok {
			continue
		}
		if stamp, ok = strings.CutSuffix(stamp, backupSuffix); !ok {
			continue
		}
		if made, err := time.Parse(backupTime, stamp); err == nil && !made.After(time.Now().Add(backupLook)) {
			names = append(names, entry.Name)
			if made.After(newest) {
				newest = made
			}
		}
	}
	slices.Sort(names)
	return names, newest, busy, nil
}

// isPart reports whether entry is a backup that is being written. It removes incomplete ones that a crash
// left behind, after backupLeft.
func (b *backups) isPart(ctx context.Context, entry bucket.File) bool {
	if !strings.HasPrefix(entry.Name, "."+b.prefix()) || !strings.HasSuffix(entry.Name, partSuffix) {
		return false
	}
	age := time.Since(entry.Modified)
	if age > backupLeft {
		_ = b.store.Remove(ctx, entry.Name) // retried at the next check
	}
	return age.Abs() < backupAgain // a time in the future must not prevent backups
}

// checkBackups checks the settings for backups, and sets backupStore.
func (f *serveFlags) checkBackups() (err error) {
	switch {
	case f.backupDir == "":
	case f.backupInterval < time.Second:
		return fmt.Errorf("--backup-interval %s: want at least 1s", f.backupInterval)
	case f.backupKeep < 1:
		return fmt.Errorf("--backup-keep %d: want 1 or more", f.backupKeep)
	default:
		if f.backupStore, err = f.s3.openStore(f.backupDir); err != nil {
			return fmt.Errorf("--backup-dir: %w", err)
		}
	}
	return nil
}
