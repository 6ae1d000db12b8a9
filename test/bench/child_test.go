package bench

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// A child is another process of this test binary that runs one of the servers.
const (
	childEnv     = "KGS_BENCH_CHILD" // name of the server
	childArgsEnv = "KGS_BENCH_ARGS"  // its arguments as JSON
)

// childReady is what a child prints when it is ready.
const childReady = "ready"

// runChild is the main function of a child. The child ends when its stdin is closed, so it never outlives
// the process that started it.
func runChild(name string) {
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // only the end of the input matters
		os.Exit(0)
	}()
	args := []byte(os.Getenv(childArgsEnv))
	err := fmt.Errorf("no child %q", name)
	switch name {
	case "echo":
		err = serveEcho(args)
	case "etcd":
		err = serveEtcd(args)
	case "nats":
		err = serveNATS(args)
	case "raft":
		err = serveRaft(args)
	}
	fmt.Fprintln(os.Stderr, name+":", err)
	os.Exit(1)
}

// ready tells the parent that the server is ready, and blocks forever.
func ready() {
	fmt.Println(childReady)
	select {}
}

// startChild starts a child and waits until it is ready. prefix is a command that runs it.
func startChild(t *testing.T, name string, args any, prefix ...string) (pid int, err error) {
	t.Helper()
	data, err := json.Marshal(args)
	if err != nil {
		return 0, err
	}
	line := slices.Concat(prefix, os.Args[:1])
	cmd := exec.Command(line[0], line[1:]...)
	// kgs sets the same GOGC for itself, with a lower memory limit.
	cmd.Env = append(os.Environ(), "GOGC=800", "GOMEMLIMIT=2GiB", childEnv+"="+name, childArgsEnv+"="+string(data))
	said := &proc.Output{}
	cmd.Stderr = said
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return 0, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return 0, err
	}
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	t.Cleanup(func() {
		stdin.Close()
		cmd.Wait()
	})
	lines := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(stdout).ReadString('\n') // "" if the child has ended
		lines <- strings.TrimSpace(line)
	}()
	select {
	case line := <-lines:
		if line == childReady {
			return cmd.Process.Pid, nil
		}
		return 0, fmt.Errorf("%s ended during startup: %s", name, said)
	case <-time.After(30 * time.Second):
		return 0, fmt.Errorf("%s did not start: %s", name, said)
	}
}

// startServer starts the server of another program and waits until its port accepts connections. If this
// process is root's, the server runs as asUser.
func startServer(t *testing.T, port int, asUser string, name string, args ...string) error {
	t.Helper()
	cmd := exec.Command(name, args...)
	said := &proc.Output{}
	cmd.Stdout, cmd.Stderr = said, said
	if err := runAs(cmd, asUser); err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	exited := make(chan struct{})
	go func() {
		cmd.Wait()
		close(exited)
	}()
	t.Cleanup(func() {
		cmd.Process.Signal(syscall.SIGINT) // PostgreSQL's fast shutdown
		select {
		case <-exited:
		case <-time.After(20 * time.Second):
			cmd.Process.Kill()
			<-exited
		}
	})
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		select {
		case <-exited:
			return fmt.Errorf("%s ended during startup: %s", name, said)
		default:
		}
		if conn, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port)); err == nil {
			return conn.Close()
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("%s does not answer: %s", name, said)
		}
	}
}

// runAs makes a command run as another user if this process is root's. If the user does
// not exist, it uses nobody.
func runAs(cmd *exec.Cmd, name string) error {
	if name == "" || os.Getuid() != 0 {
		return nil
	}
	uid, gid, err := ids(name)
	if err != nil {
		return err
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid, Gid: gid}}
	cmd.Env = append(cmd.Environ(), "HOME=") // or Postgres would look for certificates in root's home, and fail
	return nil
}

func ids(name string) (uid, gid uint32, err error) {
	u, err := user.Lookup(name)
	if err != nil {
		if u, err = user.Lookup("nobody"); err != nil {
			return 0, 0, err
		}
	}
	parse := func(text string) uint32 {
		n, _ := strconv.ParseUint(text, 10, 32) // user and group ids are decimal numbers on Unix
		return uint32(n)
	}
	return parse(u.Uid), parse(u.Gid), nil
}

// getJSON sends a request to a child and decodes the response.
func getJSON(url string, into any) error {
	response, err := http.Get(url)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s %s", url, response.Status, body)
	}
	return json.Unmarshal(body, into)
}
