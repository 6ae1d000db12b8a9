package process

import (
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// runDev runs kgs dev until stop is called, and waits until it shows the cluster.
func runDev(t *testing.T, args ...string) (out *proc.Output, stop func()) {
	t.Helper()
	out = &proc.Output{}
	cmd := exec.CommandContext(t.Context(), proc.Binary(t), append([]string{"dev"}, args...)...)
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	awaitText(t, out, "Ctrl-C")
	return out, func() {
		cmd.Process.Signal(syscall.SIGINT)
		if err := cmd.Wait(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	}
}

func awaitText(t *testing.T, out *proc.Output, text string) {
	t.Helper()
	check.Until(t, time.Minute, func() (bool, string) {
		return strings.Contains(out.String(), text), "want " + text + " in\n" + out.String()
	})
}

// awaitDevCheck waits until 'kgs status --check' passes at an HTTP port.
func awaitDevCheck(t *testing.T, port int) {
	t.Helper()
	proc.Until(t, patience, func() (bool, string) {
		out, err := environment{}.run(t, "status", "--check", "--addr", "127.0.0.1:"+strconv.Itoa(port))
		return err == nil, out
	})
}

func TestDevAnnouncesDeletion(t *testing.T) {
	t.Parallel()
	free := ports.Free(t, 2)
	out, stop := runDev(t, "--nodes", "1", "--http-port", strconv.Itoa(free[0]), "--cluster-port", strconv.Itoa(free[1]))
	awaitText(t, out, "DELETES its data")
	awaitDevCheck(t, free[0])
	stop()
	awaitText(t, out, "with all keys and links.\nTo keep the data, start with --data-dir")
}

// A removed node is not restarted, and does not prevent the next start of the cluster.
func TestDevLeavesRemovedNodeStopped(t *testing.T) {
	t.Parallel()
	http, cluster := ports.Free(t, 3)[0], ports.Free(t, 3)[0]
	args := []string{"--data-dir", t.TempDir(), "--http-port", strconv.Itoa(http), "--cluster-port", strconv.Itoa(cluster)}
	for run := range 2 {
		out, stop := runDev(t, args...)
		if run == 0 {
			awaitDevCheck(t, http)
			insist(t, func() (string, error) {
				return environment{}.run(t, "cluster", "remove", "n3", "--timeout", "1m", "--addr", "127.0.0.1:"+strconv.Itoa(http))
			})
		}
		awaitText(t, out, "n3 was removed from the cluster and stays stopped")
		stop()
		if strings.Contains(out.String(), "it restarts") || strings.Contains(out.String(), "Deleted") {
			t.Errorf(`got %v, want no "it restarts" and no "Deleted" in it`, out)
		}
	}
}
