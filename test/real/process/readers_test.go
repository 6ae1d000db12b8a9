package process

import (
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/ports"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// TestOutputWithoutReader: the process that reads a node's log has died, for example journald. Writing
// further lines ends neither the node nor a cluster of kgs dev.
func TestOutputWithoutReader(t *testing.T) {
	t.Parallel()
	binary := proc.Binary(t)
	serve, free := []string{"serve"}, ports.Free(t, 2)
	args := serveArgs(t, t.TempDir())
	for flag, value := range args {
		serve = append(serve, flag, value)
	}
	for _, c := range []struct {
		args []string
		url  string
	}{
		{serve, "http://" + args["--http-addr"]},
		{[]string{"dev", "--nodes", "1", "--http-port", strconv.Itoa(free[0]), "--cluster-port", strconv.Itoa(free[1])},
			"http://127.0.0.1:" + strconv.Itoa(free[0])},
	} {
		t.Run(c.args[0], func(t *testing.T) {
			reader, writer, err := os.Pipe()
			if err != nil {
				t.Fatal(err)
			}
			reader.Close()
			cmd := exec.Command(binary, c.args...)
			cmd.Stdout, cmd.Stderr = writer, writer
			err = cmd.Start()
			writer.Close()
			if err != nil {
				t.Fatal(err)
			}
			overdue := time.AfterFunc(time.Minute, func() { cmd.Process.Kill() })
			defer overdue.Stop()
			defer cmd.Process.Kill()
			(&dev{urls: []string{c.url}}).waitReady(t)
			cmd.Process.Signal(syscall.SIGTERM) // the node logs this, too
			if err := cmd.Wait(); err != nil {
				t.Errorf("ended with %v", err)
			}
		})
	}
}
