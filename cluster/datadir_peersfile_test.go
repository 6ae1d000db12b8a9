package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// Users who know the recovery procedure of other raft programs are told about that of kgs.
func TestPeersFileIsRefused(t *testing.T) {
	for _, file := range []string{"peers.json", "raft/peers.json"} {
		path := filepath.Join(t.TempDir(), file)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte("[]"), 0o644); err != nil {
			t.Fatal(err)
		}
		n, err := Open(Config{
			NodeID:         "n1",
			DataDir:        strings.TrimSuffix(path, "/"+file),
			Network:        memnet.New().Node("n1"),
			InitialCluster: map[string]string{"n1": "127.0.0.1:9080"},
			AutoInit:       true,
		})
		if err == nil {
			n.Close()
		}
		check.Error(t, err, "the new ones in --join", "kgs cluster recover")
	}
}
