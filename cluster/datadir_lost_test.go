package cluster

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/raftlog"
	"github.com/kgs-cluster/kgs/test/memnet"
)

// ownDisk is a Disk of a program that embeds a node. Each write begins a new segment.
type ownDisk struct{}

func (ownDisk) Files() vfs.FS                   { return vfs.Default }
func (ownDisk) OpenLog(dir string) (Log, error) { return OpenLog(vfs.Default, dir, 1) }

// stoppedOn returns the settings of a node that has run alone on a disk, and has stopped.
func stoppedOn(t *testing.T, disk Disk) Config {
	t.Helper()
	cfg := Config{
		NodeID: "n1", DataDir: t.TempDir(), ClusterAddr: "n1:1", InitialCluster: map[string]string{"n1": "n1:1"},
		Heartbeat: 50 * time.Millisecond, Election: 50 * time.Millisecond, Network: memnet.New().Node("n1"), Disk: disk,
	}
	if err := openAlone(t, cfg).Close(); err != nil {
		t.Fatal(err)
	}
	return cfg
}

// refusesItsLog checks that the node does not start, also when a supervisor tries again.
func refusesItsLog(t *testing.T, cfg Config, why string) {
	t.Helper()
	for range 2 {
		cfg.Network = memnet.New().Node("n1")
		n, err := Open(cfg)
		if err == nil {
			n.Close()
		}
		if !errors.Is(err, ErrLogCorrupt) || !strings.Contains(err.Error(), why) {
			t.Fatalf("the start returns %v, want ErrLogCorrupt and %q", err, why)
		}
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

func TestTheIdentityTestifiesToALostLog(t *testing.T) {
	for name, disk := range map[string]Disk{"default disk": nil, "own disk": ownDisk{}} {
		t.Run(name, func(t *testing.T) {
			cfg := stoppedOn(t, disk)
			removeFrom(t, cfg.DataDir, "raft", "state", "snapshots")
			refusesItsLog(t, cfg, "belongs to a cluster")
			for _, name := range []string{"raft", "state", "snapshots"} {
				if _, err := os.Stat(filepath.Join(cfg.DataDir, name)); err == nil && disk == nil {
					t.Errorf("the refused start has created %s", name)
				}
			}
		})
	}
}

// The state must not skip entries.
func TestALogThatHasLostItsBeginningIsRefused(t *testing.T) {
	cfg := stoppedOn(t, ownDisk{})
	removeFrom(t, cfg.DataDir, "state")
	log, err := cfg.Disk.OpenLog(filepath.Join(cfg.DataDir, "raft"))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(log.DeleteRange(1, 2), log.Close()); err != nil {
		t.Fatal(err)
	}
	refusesItsLog(t, cfg, "it begins at index")
}

// The entries testify to the term even if the mark has gone back with it.
func TestATermBehindTheEntriesIsRefused(t *testing.T) {
	cfg := stoppedOn(t, nil)
	log, err := raftlog.OpenFile(filepath.Join(cfg.DataDir, "raft"))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(log.SetUint64(raftlog.CurrentTermKey, 1), log.Close()); err != nil {
		t.Fatal(err)
	}
	refusesItsLog(t, cfg, "has stored term 1")
}

func TestATornWriteIsLogged(t *testing.T) {
	cfg := stoppedOn(t, nil)
	file, err := os.OpenFile(filepath.Join(cfg.DataDir, "raft", "log", "0000000000000001.wal"), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = file.WriteString("the last block of a large write")
	if err := errors.Join(err, file.Close()); err != nil {
		t.Fatal(err)
	}
	for _, want := range []bool{true, false} {
		var output bytes.Buffer
		cfg.Network, cfg.Logger = memnet.New().Node("n1"), hclog.New(&hclog.LoggerOptions{Output: &output})
		if err := openAlone(t, cfg).Close(); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(output.String(), "incomplete write") != want {
			t.Errorf("want a line about the torn write: %t; the log says:\n%s", want, &output)
		}
	}
}

// raft must find the vote that the log has stored with the term, or it stores another one.
func TestTheVoteThatComesWithATermIsRaftsOwn(t *testing.T) {
	n := alone(t)
	if vote, err := n.dir.Stable.Get([]byte("LastVoteCand")); err != nil || len(vote) == 0 || !bytes.Equal(vote, n.voteName()) {
		t.Errorf("raft has voted for %q, want %q; %v", vote, n.voteName(), err)
	}
}
