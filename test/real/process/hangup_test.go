package process

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// TestHangupDuringTheStart sends SIGHUP while a node is starting. This does not end the node,
// and the settings are reloaded after the start. The node reads them from a pipe, so the test
// knows how far it has come.
func TestHangupDuringTheStart(t *testing.T) {
	t.Parallel()
	settings := filepath.Join(t.TempDir(), "kgs.yaml")
	if err := syscall.Mkfifo(settings, 0o600); err != nil {
		t.Fatal(err)
	}
	line := []string{"--config", settings, "serve"} // a flag may precede the command
	for flag, value := range serveArgs(t, t.TempDir()) {
		line = append(line, flag, value)
	}
	cmd, said := exec.Command(proc.Binary(t), line...), &proc.Output{}
	cmd.Stderr = said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	answer := func(text string, first func()) {
		t.Helper()
		check.Until(t, time.Minute, func() (bool, string) {
			pipe, err := os.OpenFile(settings, os.O_WRONLY|syscall.O_NONBLOCK, 0) // fails unless the node has opened the pipe
			if err != nil {
				return false, "nobody reads the settings; the log:\n" + said.String()
			}
			defer pipe.Close()
			first()
			if _, err := pipe.WriteString(text); err != nil {
				t.Fatal(err)
			}
			return true, ""
		})
	}
	says := func(text string) {
		t.Helper()
		check.Until(t, time.Minute, func() (bool, string) {
			return strings.Contains(said.String(), text), "no " + text + " in the log:\n" + said.String()
		})
	}
	answer("log-level: info\n", func() { cmd.Process.Signal(syscall.SIGHUP) })
	says("node is up")
	answer("log-level: debug\n", func() {})
	says("settings applied: settings=log-level")
}
