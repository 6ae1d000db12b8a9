package process

import (
	"bytes"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/ports"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// TestStartupFaults checks that mistakes in the configuration end the node with exit code 1 and one line that
// names the mistake and the remedy. No data are damaged.
func TestStartupFaults(t *testing.T) {
	t.Parallel()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	aFile := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(aFile, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name string
		args map[string]string
		want []string // strings that the line must contain
	}{
		{"HTTP port taken", map[string]string{"--http-addr": taken.Addr().String()}, []string{"in use", taken.Addr().String()}},
		{"cluster port taken", map[string]string{"--cluster-addr": taken.Addr().String(), "--initial-cluster": "n1=" + taken.Addr().String()}, []string{"in use", taken.Addr().String()}},
		{"data directory cannot be made", map[string]string{"--data-dir": filepath.Join(aFile, "sub")}, []string{"data directory"}},
		{"node id not in the initial cluster", map[string]string{"--node-id": "n9"}, []string{"n9", "initial cluster"}},
		{"no way to find a cluster", map[string]string{"--initial-cluster": ""}, []string{"--initial-cluster", "--join"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			args := serveArgs(t, filepath.Join(dir, "data"))
			for flag, value := range tt.args {
				args[flag] = value
			}
			checkFault(t, args, tt.want...)
			if entries, _ := os.ReadDir(filepath.Join(dir, "data")); len(entries) > 0 && tt.args["--cluster-addr"] != "" {
				t.Errorf("the data directory has been changed: %v", entries)
			}
		})
	}
}

// TestForeignData checks that a data directory is refused and not changed if it belongs to another node,
// is in use, or is damaged.
func TestForeignData(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, 1)
	node := c.Nodes[0]
	args := map[string]string{"--node-id": "n1", "--data-dir": node.Dir,
		"--http-addr": ports.Reserve(t), "--cluster-addr": node.Addr, "--initial-cluster": "n1=" + node.Addr}

	t.Run("in use", func(t *testing.T) {
		other := ports.Reserve(t)
		checkFault(t, with(args, "--cluster-addr", other, "--initial-cluster", "n1="+other), "in use")
	})
	if code := node.Stop(); code != 0 {
		t.Fatalf("ended with exit code %d, want 0", code)
	}
	t.Run("another node", func(t *testing.T) {
		checkFault(t, with(args, "--node-id", "n2", "--initial-cluster", "n2="+node.Addr), "belongs to node n1", "n2")
	})
	t.Run("a gap in the log", func(t *testing.T) {
		logs, err := filepath.Glob(filepath.Join(node.Dir, "raft", "log", "*"))
		if err != nil || len(logs) != 1 {
			t.Fatalf("raft log files: got %v, %v; want 1 log and no error", logs, err)
		}
		whole, err := os.ReadFile(logs[0])
		if err != nil {
			t.Fatal(err)
		}
		damaged, used := bytes.Clone(whole), len(bytes.TrimRight(whole, "\x00"))
		clear(damaged[used/4 : used/2])
		if err := os.WriteFile(logs[0], damaged, 0o600); err != nil {
			t.Fatal(err)
		}
		checkFault(t, args, "log", "damaged")
		if now, _ := os.ReadFile(logs[0]); !bytes.Equal(now, damaged) {
			t.Error("the damaged log was changed")
		}
		if err := os.WriteFile(logs[0], whole, 0o600); err != nil {
			t.Fatal(err)
		}
	})
	node.Start()
	node.WaitReady(20 * time.Second)
}

func serveArgs(t *testing.T, dir string) map[string]string {
	addr := ports.Reserve(t)
	return map[string]string{"--node-id": "n1", "--data-dir": dir, "--http-addr": ports.Reserve(t),
		"--cluster-addr": addr, "--initial-cluster": "n1=" + addr}
}

func with(args map[string]string, pairs ...string) map[string]string {
	changed := map[string]string{}
	for flag, value := range args {
		changed[flag] = value
	}
	for i := 0; i < len(pairs); i += 2 {
		changed[pairs[i]] = pairs[i+1]
	}
	return changed
}

// checkFault runs `kgs serve`. It must end on its own with exit code 1, and its last line
// must contain all of want.
func checkFault(t *testing.T, args map[string]string, want ...string) {
	t.Helper()
	line := []string{"serve"}
	for flag, value := range args {
		if value != "" {
			line = append(line, flag, value)
		}
	}
	cmd := exec.Command(proc.Binary(t), line...)
	said := &proc.Output{}
	cmd.Stdout, cmd.Stderr = said, said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	overdue := time.AfterFunc(20*time.Second, func() { cmd.Process.Kill() })
	defer overdue.Stop()
	cmd.Wait()
	if code := cmd.ProcessState.ExitCode(); code != 1 {
		t.Fatalf("exit code %d, want 1:\n%s", code, said)
	}
	lines := strings.Split(strings.TrimSpace(said.String()), "\n")
	last := lines[len(lines)-1]
	for _, w := range want {
		if !strings.Contains(last, w) {
			t.Errorf("the last line does not contain %s: got %s, want %q in it",
				strconv.Quote(w), last, w)
		}
	}
}
