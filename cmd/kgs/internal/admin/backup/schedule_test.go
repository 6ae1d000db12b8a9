package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// newTestBackups writes backups with the given content to a temporary directory. fail makes them fail with an
// error.
func newTestBackups(t *testing.T, content []byte) (b *scheduler, fail func(error)) {
	t.Helper()
	b = (&Schedule{store: dirStore(filepath.Join(t.TempDir(), "made")), interval: time.Hour, keep: 3, outcome: &outcome{}}).
		newScheduler(hclog.NewNullLogger(), prometheus.NewRegistry())
	var failure atomic.Pointer[error]
	b.state = func() (*pb.ClusterState, error) { return &pb.ClusterState{ClusterId: "c1"}, nil }
	b.catchUp = func(context.Context) error { return nil }
	b.write = func(_ context.Context, w io.Writer) error {
		if failed := failure.Load(); failed != nil && *failed != nil {
			w.Write(content[:len(content)/2])
			return *failed
		}
		_, err := w.Write(content)
		return err
	}
	return b, func(err error) { failure.Store(&err) }
}

func (b *scheduler) dir() string { return string(b.store.(dirStore)) }

// value returns the value of a gauge or a counter.
func value(t *testing.T, m prometheus.Collector) float64 {
	t.Helper()
	registry := prometheus.NewRegistry()
	registry.MustRegister(m)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	metric := families[0].Metric[0]
	return metric.GetGauge().GetValue() + metric.GetCounter().GetValue()
}

func files(t *testing.T, dir string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// There is one backup per interval, and a restart causes no extra one. Only the newest ones are kept; other
// files are not touched.
func TestBackupsAreMadeWhenDue(t *testing.T) {
	content := golden(t)
	check.Bubble(t, func(t *testing.T) {
		b, _ := newTestBackups(t, content)
		if err := os.MkdirAll(b.dir(), 0o755); err != nil {
			t.Fatal(err)
		}
		foreign := []string{"kgs-c2-20000101T000000Z.backup", "notes"}
		for _, name := range foreign {
			if err := os.WriteFile(filepath.Join(b.dir(), name), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go b.run(ctx)
		time.Sleep(2 * time.Second)
		first := files(t, b.dir())[0]
		if data, err := os.ReadFile(filepath.Join(b.dir(), first)); err != nil || !bytes.Equal(data, content) {
			t.Errorf("%s: got %d bytes, %v; want the backup's %d bytes",
				first, len(data), err, len(content))
		}
		go b.run(ctx) // another node or process
		time.Sleep(30 * time.Minute)
		if n := len(files(t, b.dir())); n != 1+len(foreign) {
			t.Errorf("%d files before the second backup is due, want %d", n, 1+len(foreign))
		}
		time.Sleep(5 * time.Hour)
		now := files(t, b.dir())
		if len(now) != 3+len(foreign) || slices.Contains(now, first) {
			t.Errorf("after five hours there are %v, want len(now) = %d and no %q in now",
				now, 3+len(foreign), first)
		}
		for _, name := range foreign {
			if !slices.Contains(now, name) {
				t.Errorf("%s is gone", name)
			}
		}
		if last := value(t, b.last); time.Since(time.Unix(int64(last), 0)) > 62*time.Minute ||
			value(t, b.lastTimestamp) != last {
			t.Errorf("the metric says %v", last)
		}
	})
}

// A failed backup leaves existing files unchanged and is soon retried.
func TestBackupThatFails(t *testing.T) {
	content := golden(t)
	check.Bubble(t, func(t *testing.T) {
		b, fail := newTestBackups(t, content)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go b.run(ctx)
		time.Sleep(2 * time.Second)
		before := files(t, b.dir())
		fail(errors.New("input/output error"))
		time.Sleep(3 * time.Hour)
		if now := files(t, b.dir()); !slices.Equal(now, before) {
			t.Errorf("there were %v, there are %v", before, now)
		}
		if n := value(t, b.failed); n < 2 {
			t.Errorf("%v failures counted, want at least 2", n)
		}
		fail(nil)
		time.Sleep(2 * retryInterval)
		if n := len(files(t, b.dir())); n != 2 {
			t.Errorf("%d files after it works again, want 2", n)
		}
	})
}

func TestNoLeaderIsNoFailure(t *testing.T) {
	content := golden(t)
	check.Bubble(t, func(t *testing.T) {
		b, fail := newTestBackups(t, content)
		elected := time.Now().Add(3 * time.Minute)
		b.catchUp = func(ctx context.Context) error {
			if time.Now().Before(elected) {
				<-ctx.Done()
			}
			return ctx.Err()
		}
		fail(cluster.ErrNoLeader) // then the leader goes just before each write
		go b.run(t.Context())

		time.Sleep(4 * time.Minute)
		check.Equal(t, value(t, b.failed), 0)

		fail(nil)
		time.Sleep(2 * behindInterval)
		check.Equal(t, len(files(t, b.dir())), 1)
	})
}

// A damaged backup is not kept.
func TestDamagedBackupIsNotKept(t *testing.T) {
	content := golden(t)
	content[len(content)/2] ^= 1
	b, _ := newTestBackups(t, content)
	if err := b.runDue(t.Context()); err == nil {
		t.Error("a damaged backup was kept")
	}
	if names := files(t, b.dir()); len(names) != 0 {
		t.Errorf("there are %v, want no names", names)
	}
}

// An incomplete backup left by a crash is eventually removed. A running one is not, and delays the next.
func TestPartsOfBackups(t *testing.T) {
	b, _ := newTestBackups(t, golden(t))
	if err := os.MkdirAll(b.dir(), 0o755); err != nil {
		t.Fatal(err)
	}
	old, young := filepath.Join(b.dir(), ".kgs-c1-x.backup.1.part"), filepath.Join(b.dir(), ".kgs-c1-x.backup.2.part")
	for _, path := range []string{old, young} {
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	past := time.Now().Add(-2 * abandonedAfter)
	if err := os.Chtimes(old, past, past); err != nil {
		t.Fatal(err)
	}
	if err := b.runDue(t.Context()); err != nil {
		t.Fatal(err)
	}
	if names := files(t, b.dir()); len(names) != 1 || names[0] != filepath.Base(young) {
		t.Errorf("there are %v, want 1 name and names[0] = %q", names, filepath.Base(young))
	}
	past = time.Now().Add(-2 * retryInterval) // no process is writing it any more
	if err := os.Chtimes(young, past, past); err != nil {
		t.Fatal(err)
	}
	if err := b.runDue(t.Context()); err != nil {
		t.Fatal(err)
	}
	if names := files(t, b.dir()); len(names) != 2 {
		t.Errorf("there are %v, want 2 names", names)
	}
}

// Files with a time in the future, caused by a wrong clock, neither prevent backups nor displace real ones.
func TestBackupsOfTheFuture(t *testing.T) {
	content := golden(t)
	check.Bubble(t, func(t *testing.T) {
		b, _ := newTestBackups(t, content)
		if err := os.MkdirAll(b.dir(), 0o755); err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"29990101", "29990102", "29990103"} {
			if err := os.WriteFile(filepath.Join(b.dir(), "kgs-c1-"+name+"T000000Z.backup"), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for range b.keep + 1 {
			if err := b.runDue(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(b.every)
		}
		if names := files(t, b.dir()); len(names) != 3+b.keep {
			t.Errorf("there are %v, want %d names", names, 3+b.keep)
		}
		if last := value(t, b.last); last > float64(time.Now().Unix()) {
			t.Errorf("the metric says %v", last)
		}
	})
}

// Another node that shares the directory has already removed the oldest backup.
func TestBackupsThatAnotherNodeRemoves(t *testing.T) {
	content := golden(t)
	check.Bubble(t, func(t *testing.T) {
		b, _ := newTestBackups(t, content)
		write := b.write
		b.write = func(ctx context.Context, w io.Writer) error {
			if found, err := b.list(ctx, "kgs-c1-"); err != nil || len(found.backups) == b.keep {
				err = errors.Join(err, os.Remove(filepath.Join(b.dir(), found.backups[0])))
				if err != nil {
					t.Error(err)
				}
			}
			return write(ctx, w)
		}
		for range b.keep + 2 {
			if err := b.runDue(t.Context()); err != nil {
				t.Error(err)
			}
			time.Sleep(b.every)
		}
		if names := files(t, b.dir()); len(names) != b.keep {
			t.Errorf("there are %v, want %d names", names, b.keep)
		}
	})
}

// After a restart, the metric shows the newest backup even if the next one fails. A part from the future does
// not prevent that attempt.
func TestBackupFailsAfterRestart(t *testing.T) {
	b, fail := newTestBackups(t, golden(t))
	fail(errors.New("input/output error"))
	part, future := filepath.Join(b.dir(), ".kgs-c1-x.backup.1.part"), time.Now().AddDate(1, 0, 0)
	if err := errors.Join(os.Mkdir(b.dir(), 0o700), os.WriteFile(part, nil, 0o600), os.Chtimes(part, future, future),
		os.WriteFile(filepath.Join(b.dir(), "kgs-c1-20010909T014640Z.backup"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := b.runDue(t.Context()); err == nil || value(t, b.last) != 1e9 {
		t.Errorf("%v; the metric is %v; want an error and 1e9", err, value(t, b.last))
	}
}

// putFiles creates empty files in the directory of the backups.
func putFiles(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, name), nil, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

// oldBackups returns the names of n backups of 1990, oldest first.
func oldBackups(n int) (names []string) {
	for day := range n {
		names = append(names, series("kgs-c1-").name(time.Date(1990, 1, 1+day, 0, 0, 0, 0, time.UTC)))
	}
	return names
}

// Two drills use the directory of their original. Each starts with the state from before its recovery.
func TestRecoveredClusterLeavesOtherBackups(t *testing.T) {
	content := golden(t)
	check.Bubble(t, func(t *testing.T) {
		b, _ := newTestBackups(t, content)
		original := oldBackups(b.keep + 2)
		putFiles(t, b.dir(), original...)
		for drill := range int64(2) {
			before := files(t, b.dir())
			state := &pb.ClusterState{ClusterId: "c1"}
			b.state = func() (*pb.ClusterState, error) { return state, nil }
			b.catchUp = func(context.Context) error { return errors.New("no leader") }
			if err := b.runDue(t.Context()); err == nil {
				t.Error("a node without a leader reports no failure")
			}
			b.catchUp = func(context.Context) error {
				state = &pb.ClusterState{ClusterId: "c1", Recoveries: []*pb.Recovery{{Index: 12, Time: drill}}}
				return nil
			}
			for range b.keep + 1 {
				if err := b.runDue(t.Context()); err != nil {
					t.Fatal(err)
				}
				time.Sleep(b.every)
			}
			after := files(t, b.dir())
			if len(after) != len(before)+b.keep || slices.ContainsFunc(before, func(name string) bool {
				return !slices.Contains(after, name)
			}) {
				t.Errorf("before the drill: %v\nafter it: %v", before, after)
			}
		}
		listed, err := b.store.List(t.Context())
		if found := series("kgs-c1-").inventoryOf(listed); err != nil || !slices.Equal(found.backups, original) {
			t.Errorf("the original counts %v as its own: %v; want %v and no error",
				found.backups, err, original)
		}
	})
}

// A lower --backup-keep frees room although no backup can be written. The newest ones stay.
func TestSurplusIsDeletedFirst(t *testing.T) {
	b, fail := newTestBackups(t, golden(t))
	fail(errors.New("no space left on device"))
	names := oldBackups(7)
	putFiles(t, b.dir(), names...)
	if err := b.runDue(t.Context()); err == nil || !slices.Equal(files(t, b.dir()), names[7-b.keep:]) {
		t.Errorf("%v; there are %v; want %v and an error", err, files(t, b.dir()), names[7-b.keep:])
	}
}

// appendOnly is like a bucket whose keys may not delete, so that the markers of uploads stay.
type appendOnly struct {
	dirStore
	t *testing.T
}

func (appendOnly) Remove(context.Context, string) error { return errors.New("access denied") }

func (a appendOnly) Write(ctx context.Context, name string, write func(io.Writer) error) (fileInfo, error) {
	putFiles(a.t, string(a.dirStore), markerOf(name))
	if err := os.Chtimes(filepath.Join(string(a.dirStore), markerOf(name)), time.Now(), time.Now()); err != nil {
		return fileInfo{}, err
	}
	return a.dirStore.Write(ctx, name, write)
}

// A marker that cannot be deleted is reported, and delays no backup.
func TestMarkerThatStays(t *testing.T) {
	content := golden(t)
	check.Bubble(t, func(t *testing.T) {
		b, _ := newTestBackups(t, content)
		dir := b.dir()
		b.store, b.every = appendOnly{dirStore(dir), t}, time.Minute
		for written := 1; written <= 3; written++ {
			err := b.runDue(t.Context())
			if _, only := err.(deleteError); !only ||
				!strings.Contains(err.Error(), "access denied") ||
				len(files(t, dir)) != 2*written {
				t.Errorf("%v; there are %v", err, files(t, dir))
			}
			time.Sleep(b.every)
		}
	})
}
