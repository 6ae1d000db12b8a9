package proc

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// Node is a member of the cluster. Its process can be stopped and started again.
type Node struct {
	cluster   *Cluster
	prefix    []string
	ID        string
	IP        string
	URL       string // of the HTTP front end
	Addr      string // of the cluster port
	Dir       string
	Args      []string
	Binary    string  // "" means the one built from this tree
	DebugAddr string  // of the profiles; "" unless Layout.Debug is set
	Output    *Output // of all the node's processes

	mu       sync.Mutex
	process  *exec.Cmd
	exited   chan struct{}
	isFrozen bool // by Signal
	watched  bool // cleanup at the end of the test is registered
}

// Start starts the node's process. It is killed when the test ends.
func (n *Node) Start() {
	tb := n.cluster.tb
	tb.Helper()
	program := n.Binary
	if program == "" {
		program = Binary(tb)
	}
	line := append(append([]string{}, n.prefix...), program, "serve", "--node-id", n.ID, "--data-dir", n.Dir,
		"--http-addr", n.URL[strings.Index(n.URL, "://")+len("://"):], "--cluster-addr", n.Addr)
	line = append(append(line, n.cluster.tlsArgs(n.ID)...), n.Args...)
	line = append(line, n.authArgs()...)
	if layout := n.cluster.layout; layout.Host == nil && !layout.TLS && !layout.Untrusted {
		line = append(line, "--insecure")
	}
	if n.DebugAddr != "" {
		line = append(line, "--debug-addr", n.DebugAddr)
	}
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Stdout, cmd.Stderr = n.Output, n.Output
	if err := cmd.Start(); err != nil {
		tb.Fatalf("start %s: %v", n.ID, err)
	}
	exited := make(chan struct{})
	go func() {
		cmd.Wait()
		close(exited)
	}()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.process, n.exited = cmd, exited
	n.isFrozen = false
	if !n.watched {
		n.watched = true
		tb.Cleanup(n.cleanUp)
	}
}

// authArgs lets the test call the node without a token, unless the test has chosen who needs one. Before 0.15.0, that
// was the default, and the value local was refused.
func (n *Node) authArgs() []string {
	decidesAuth := func(arg string) bool {
		name, _, _ := strings.Cut(arg, "=")
		return name == "--auth" || name == "--auto-init" || name == "--config"
	}
	if n.cluster.layout.DefaultAuth || slices.ContainsFunc(n.Args, decidesAuth) {
		return nil
	}
	if !helpHas(n.cluster.tb, n.Binary, "--auth local") {
		return nil
	}
	return []string{"--auth", "local"}
}

// cleanUp kills the process that is running when the test ends.
func (n *Node) cleanUp() {
	n.mu.Lock()
	process, exited := n.process, n.exited
	n.mu.Unlock()
	process.Process.Kill()
	<-exited
	if n.cluster.tb.Failed() {
		n.cluster.tb.Logf("%s (pid %d) wrote:\n%s", n.ID, process.Process.Pid, n.Output)
	}
}

// Signal sends a signal to the node's process.
func (n *Node) Signal(s syscall.Signal) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if s == syscall.SIGSTOP || s == syscall.SIGCONT {
		n.isFrozen = s == syscall.SIGSTOP
	}
	if err := n.process.Process.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		n.cluster.tb.Fatalf("signal %s: %v", n.ID, err)
	}
}

// Pid returns the id of the process.
func (n *Node) Pid() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process == nil {
		return 0
	}
	return n.process.Process.Pid
}

// Running reports whether the process is still running.
func (n *Node) Running() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	select {
	case <-n.exited:
		return false
	default:
		return true
	}
}

// Kill ends the process with SIGKILL and waits for it.
func (n *Node) Kill() {
	n.Signal(syscall.SIGKILL)
	n.WaitExit(check.Patience)
}

// Stop ends the process with SIGTERM, as an admin would, and returns its exit code.
func (n *Node) Stop() int {
	n.Signal(syscall.SIGTERM)
	return n.WaitExit(check.Patience)
}

// WaitExit waits until the process has exited. It returns the exit code, or -1 if a signal ended the process.
func (n *Node) WaitExit(d time.Duration) int {
	n.cluster.tb.Helper()
	n.mu.Lock()
	process, exited := n.process, n.exited
	n.mu.Unlock()
	select {
	case <-exited:
		return process.ProcessState.ExitCode()
	case <-time.After(d):
		n.cluster.tb.Fatalf("%s did not exit within %s; it wrote:\n%s", n.ID, d, n.Output)
		return -1
	}
}

// Ready reports whether the node says that it is ready.
func (n *Node) Ready() bool {
	response, err := n.cluster.web.Get(n.URL + "/readyz")
	if err != nil {
		return false
	}
	defer response.Body.Close()
	io.Copy(io.Discard, response.Body)
	return response.StatusCode == http.StatusOK
}

// WaitReady waits until the node reports that it is ready.
func (n *Node) WaitReady(d time.Duration) {
	n.cluster.tb.Helper()
	n.mu.Lock()
	exited := n.exited
	n.mu.Unlock()
	check.Until(n.cluster.tb, d, func() (bool, string) {
		select {
		case <-exited:
			n.cluster.tb.Fatalf("%s exited during startup; it wrote:\n%s", n.ID, n.Output)
		default:
		}
		response, err := n.cluster.web.Get(n.URL + "/readyz?verbose")
		if err != nil {
			return false, fmt.Sprintf("%s: %v\n%s", n.ID, err, n.Output)
		}
		defer response.Body.Close()
		var body bytes.Buffer
		body.ReadFrom(response.Body)
		return response.StatusCode == http.StatusOK, fmt.Sprintf("%s is not ready: %s\n%s", n.ID, body.String(), n.Output)
	})
}

// WaitUninitialized waits until the node would be ready if its cluster were initialized.
func (n *Node) WaitUninitialized() {
	n.cluster.tb.Helper()
	check.Until(n.cluster.tb, check.Patience, func() (bool, string) {
		response, err := n.cluster.web.Get(n.URL + "/readyz?verbose")
		if err != nil {
			return false, fmt.Sprintf("%s: %v\n%s", n.ID, err, n.Output)
		}
		defer response.Body.Close()

		body, _ := io.ReadAll(response.Body)
		lacksOnlyInit := bytes.Count(body, []byte("[-]")) == 1 && bytes.Contains(body, []byte("[-]initialized "))
		return lacksOnlyInit, fmt.Sprintf("%s: %s\n%s", n.ID, body, n.Output)
	})
}

// Output keeps the latest 64 KiB that a process has written, for the test's log.
type Output struct {
	mu       sync.Mutex
	data     []byte
	keepsAll bool
}

const maxOutput = 64 << 10

// KeepAll lifts the limit, for a long test that counts lines.
func (o *Output) KeepAll() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.keepsAll = true
}

func (o *Output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.data = append(o.data, p...)
	if over := len(o.data) - maxOutput; over > 0 && !o.keepsAll {
		o.data = o.data[over:]
	}
	return len(p), nil
}

func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return string(o.data)
}
