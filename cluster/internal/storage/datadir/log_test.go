package datadir

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	_ "github.com/kgs-cluster/kgs/test/support/fastdisk"
)

// ownLog opens the log of a program that embeds a node and has its own disk. Each write begins a new segment.
func ownLog(dir string) (raftlog.Log, error) { return raftlog.OpenWAL(vfs.Default, dir, 1) }

// run opens a directory like a node that starts, calls use, and closes it.
func run(cfg Config, use func(*Dir) error) (err error) {
	ctx, stop := context.WithCancel(context.Background())
	d := New(ctx, cfg)
	defer func() {
		stop()
		err = errors.Join(err, d.Close(), d.Fault())
	}()
	for _, step := range []func() error{d.Lock, d.Open, d.PrepareLog} {
		if err := step(); err != nil {
			return err
		}
	}
	return use(d)
}

// write stores and applies one entry of term 2.
func write(d *Dir) error {
	index := d.Machine.Applied() + 1
	data, err := proto.Marshal(&pb.Entry{Version: 1, Node: "n1"})
	if err := errors.Join(err, d.Logs.StoreLog(&raft.Log{Index: index, Term: 2, Data: data})); err != nil {
		return err
	}
	_, err = d.Machine.Apply([]fsm.LogEntry{{Index: index, Term: 2, Data: data}})
	return err
}

const written = 4 // entries in the directory of a stopped member

// stopped returns the directory of a member that has stopped. openLog is nil for the default disk.
func stopped(t *testing.T, openLog func(string) (raftlog.Log, error)) Config {
	t.Helper()
	cfg := Config{
		Path:    t.TempDir(),
		Node:    "n1",
		Files:   vfs.Default,
		OpenLog: openLog,
		Log:     hclog.NewNullLogger(),
		Fatal:   func(error) {},
	}
	err := run(cfg, func(d *Dir) error {
		err := errors.Join(d.ID.Adopt("c"), d.Stable.SetUint64(raftlog.CurrentTermKey, 2))
		for range written {
			err = errors.Join(err, write(d))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// changeLog changes the log of a stopped node.
func changeLog(t *testing.T, cfg Config, change func(raftlog.Log) error) {
	t.Helper()
	open := cfg.OpenLog
	if open == nil {
		open = raftlog.OpenFile
	}
	log, err := open(filepath.Join(cfg.Path, "raft"))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(change(log), log.Close()); err != nil {
		t.Fatal(err)
	}
}

// changeSegment rewrites the only segment of the log.
func changeSegment(t *testing.T, cfg Config, change func([]byte) []byte) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(cfg.Path, "raft", "log", "*.wal"))
	if err != nil || len(files) != 1 {
		t.Fatalf("got %q, %v; want 1 file and no error", files, err)
	}
	data, err := os.ReadFile(files[0])
	if err := errors.Join(err, os.WriteFile(files[0], change(data), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func removeFrom(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
}

// refusesItsLog checks that the node does not start, even when a supervisor tries again.
func refusesItsLog(t *testing.T, cfg Config, why string) {
	t.Helper()
	for range 2 {
		if err := run(cfg, func(*Dir) error { return nil }); !errors.Is(err, raftlog.ErrCorrupt) ||
			!strings.Contains(err.Error(), why) {
			t.Fatalf("the start returns %v, want ErrCorrupt and %q", err, why)
		}
	}
}

// An entry that cannot be decoded is reported at the start, without a panic.
func TestNodeWithADamagedEntryDoesNotStart(t *testing.T) {
	t.Parallel()
	cfg := stopped(t, nil)
	changeSegment(t, cfg, func(data []byte) []byte {
		data[bytes.Index(data, []byte("n1"))] ^= 1
		return data
	})
	refusesItsLog(t, cfg, "")
}

// A node whose log is empty, though it has applied entries, does not take part: it has
// forgotten what it promised the others to keep. Its term alone does not make up for it.
func TestNodeWithoutItsLogDoesNotStart(t *testing.T) {
	t.Parallel()
	cfg := stopped(t, nil)
	changeLog(t, cfg, func(log raftlog.Log) error { return log.DeleteRange(1, written) })
	refusesItsLog(t, cfg, "the raft log is gone")
}

// Neither does one whose log ends before its state does.
func TestNodeWhoseLogHasLostItsEndDoesNotStart(t *testing.T) {
	t.Parallel()
	cfg := stopped(t, nil)
	changeLog(t, cfg, func(log raftlog.Log) error { return log.DeleteRange(written, written) })
	refusesItsLog(t, cfg, "it ends at index")
}

// Raft does not notice that its store is missing or is a stale copy. At startup, kgs checks the node's files
// against each other.
func TestTheIdentityTestifiesToALostLog(t *testing.T) {
	t.Parallel()
	for name, openLog := range map[string]func(string) (raftlog.Log, error){"default disk": nil, "own disk": ownLog} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := stopped(t, openLog)
			removeFrom(t, cfg.Path, "raft", "state", "snapshots")
			refusesItsLog(t, cfg, "belongs to a cluster")
			for _, name := range []string{"raft", "state", "snapshots"} {
				if _, err := os.Stat(filepath.Join(cfg.Path, name)); err == nil && openLog == nil {
					t.Errorf("the refused start has created %s", name)
				}
			}
		})
	}
}

// The state must not skip entries.
func TestALogThatHasLostItsBeginningIsRefused(t *testing.T) {
	t.Parallel()
	cfg := stopped(t, ownLog)
	removeFrom(t, cfg.Path, "state")
	changeLog(t, cfg, func(log raftlog.Log) error { return log.DeleteRange(1, 2) })
	refusesItsLog(t, cfg, "it begins at index")
}

// The entries testify to the term even if the last-write file has gone back with it.
func TestATermBehindTheEntriesIsRefused(t *testing.T) {
	t.Parallel()
	cfg := stopped(t, nil)
	changeLog(t, cfg, func(log raftlog.Log) error { return log.SetUint64(raftlog.CurrentTermKey, 1) })
	refusesItsLog(t, cfg, "has stored term 1")
}

func TestATornWriteIsLogged(t *testing.T) {
	t.Parallel()
	cfg := stopped(t, nil)
	changeSegment(t, cfg, func(data []byte) []byte { return append(data, "the last block of a large write"...) })
	for _, want := range []bool{true, false} {
		var output bytes.Buffer
		cfg.Log = hclog.New(&hclog.LoggerOptions{Output: &output})
		if err := run(cfg, write); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(output.String(), "incomplete write") != want {
			t.Errorf("want a line about the torn write: %t; the log says:\n%s", want, &output)
		}
	}
}
