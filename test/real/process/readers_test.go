package process

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// TestOutputWithoutReader: the process that reads a node's log has died, for example journald. Writing
// further lines ends neither the node nor a cluster of kgs dev.
func TestOutputWithoutReader(t *testing.T) {
	t.Parallel()
	binary := proc.Binary(t)
	serve, free := []string{"serve", "--auto-init"}, ports.Free(t, 2)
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

func TestANodeWithAStalledReaderServesAndStops(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	args := with(serveArgs(t, dir), "--log-level", "debug", "--auth", "on")
	node := serveIntoFullPipe(t, args)

	(&dev{urls: []string{"http://" + args["--http-addr"]}}).waitReady(t)
	check.Await(t, "the admin token, which the node announces on stdout", func() error {
		_, err := os.Stat(filepath.Join(dir, "admin.token"))
		return err
	})

	check.NoError(t, node.Process.Signal(syscall.SIGTERM))
	check.NoError(t, node.Wait())
}

func TestANodeWithAStalledReaderExitsAfterAnError(t *testing.T) {
	t.Parallel()
	node := serveIntoFullPipe(t, with(serveArgs(t, t.TempDir()), "--initial-cluster", "nonsense"))
	check.Error(t, node.Wait(), "exit status 1")
}

// serveIntoFullPipe starts a node whose stdout and stderr block. It kills the node after a minute.
func serveIntoFullPipe(t *testing.T, args map[string]string) *exec.Cmd {
	reader, writer, err := os.Pipe()
	check.NoError(t, err)
	t.Cleanup(func() { reader.Close() })
	defer writer.Close()

	check.NoError(t, writer.SetWriteDeadline(time.Now().Add(200*time.Millisecond)))
	_, err = writer.Write(make([]byte, 4<<20))
	check.ErrorIs(t, err, os.ErrDeadlineExceeded)

	binary := proc.Binary(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)

	node := exec.CommandContext(ctx, binary, "serve", "--auto-init")
	for flag, value := range args {
		node.Args = append(node.Args, flag, value)
	}
	node.Stdout, node.Stderr = writer, writer
	check.NoError(t, node.Start())
	return node
}
