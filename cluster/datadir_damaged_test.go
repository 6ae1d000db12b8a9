package cluster

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/kgs-cluster/kgs/test/memnet"
)

// An entry that cannot be decoded is reported at the start, without a panic.
func TestNodeWithADamagedEntryDoesNotStart(t *testing.T) {
	n := alone(t)
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(n.cfg.DataDir, "raft", "log", "*.wal"))
	if err != nil || len(files) != 1 {
		t.Fatal(files, err)
	}
	data, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	data[len(bytes.TrimRight(data, "\x00"))/2] ^= 1
	if err := os.WriteFile(files[0], data, 0o600); err != nil {
		t.Fatal(err)
	}
	cfg := n.cfg
	cfg.Network = memnet.New().Node("n1")
	if _, err := Open(cfg); !errors.Is(err, ErrLogCorrupt) {
		t.Errorf("opened: %v", err)
	}
}
