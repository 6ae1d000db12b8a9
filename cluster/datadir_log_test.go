package cluster

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cluster/internal/raftlog"
	"github.com/kgs-cluster/kgs/test/memnet"
)

// A node whose log is empty, though it has applied entries, does not take part: it has
// forgotten what it promised the others to keep. Its term alone does not make up for it.
func TestNodeWithoutItsLogDoesNotStart(t *testing.T) {
	n := alone(t)
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	log, err := raftlog.OpenFile(filepath.Join(n.cfg.DataDir, "raft"))
	if err != nil {
		t.Fatal(err)
	}
	last, _ := log.LastIndex()
	if err := errors.Join(log.DeleteRange(1, last), log.Close()); err != nil {
		t.Fatal(err)
	}
	cfg := n.cfg
	cfg.Network = memnet.New().Node("n1")
	if n, err := Open(cfg); err == nil {
		n.Close()
		t.Error("it starts")
	} else if !strings.Contains(err.Error(), "the raft log is gone") {
		t.Error(err)
	}
}

// Neither does one whose log ends before its state does.
func TestNodeWhoseLogHasLostItsEndDoesNotStart(t *testing.T) {
	n := alone(t)
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	log, err := raftlog.OpenFile(filepath.Join(n.cfg.DataDir, "raft"))
	if err != nil {
		t.Fatal(err)
	}
	last, _ := log.LastIndex()
	if err := errors.Join(log.DeleteRange(last, last), log.Close()); err != nil {
		t.Fatal(err)
	}
	cfg := n.cfg
	cfg.Network = memnet.New().Node("n1")
	if n, err := Open(cfg); !errors.Is(err, ErrLogCorrupt) {
		t.Errorf("opened: %v", err)
		if err == nil {
			n.Close()
		}
	}
}
