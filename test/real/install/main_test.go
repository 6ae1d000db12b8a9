// Package install tests the ways to install kgs: the files of make release, the Helm chart, and go install.
//
// It builds a release. With KGS_REPRODUCE=1, it compares a second build.
package install

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// patience bounds a wait for a process. These tests share the machine with compilers.
const patience = 5 * time.Minute

func TestMain(m *testing.M) {
	code := m.Run()
	os.RemoveAll(built.dir)
	proc.Clean()
	os.Exit(code)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// need skips the test unless all programs are installed.
func need(t *testing.T, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("%s is not installed", program)
		}
	}
}

// output runs a command. Its error contains all that the command has printed.
func output(cmd *exec.Cmd) (string, error) {
	var said bytes.Buffer
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", strings.Join(cmd.Args, " "), err, out, said.Bytes())
	}
	return strings.TrimSpace(string(out)), err
}

// attempt runs a command with more variables.
func attempt(t *testing.T, env []string, name string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 25*time.Minute) // the first release fetches and compiles its tools
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = append(os.Environ(), env...)
	return output(cmd)
}

// run runs a command that must succeed.
func run(t *testing.T, env []string, name string, args ...string) string {
	t.Helper()
	out, err := attempt(t, env, name, args...)
	must(t, err)
	return out
}

func read(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return string(data)
}

// write creates a file and its directory, and returns the path.
func write(t *testing.T, path, text string) string {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// only returns the file that matches the pattern.
func only(t *testing.T, pattern string) string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) != 1 {
		t.Fatalf("%s: %v, %v", pattern, files, err)
	}
	return files[0]
}

// follow returns the target of a link.
func follow(t *testing.T, link string) string {
	t.Helper()
	browser := &http.Client{Timeout: patience, CheckRedirect: func(*http.Request, []*http.Request) error {
		return http.ErrUseLastResponse
	}}
	response, err := browser.Get(link)
	must(t, err)
	response.Body.Close()
	return response.Header.Get("Location")
}

// server is a process that runs until the test ends.
type server struct {
	t     *testing.T
	cmd   *exec.Cmd
	log   proc.Output
	ended chan struct{}
}

func start(t *testing.T, cmd *exec.Cmd) *server {
	t.Helper()
	s := &server{t: t, cmd: cmd, ended: make(chan struct{})}
	cmd.Stdout, cmd.Stderr = &s.log, &s.log
	must(t, cmd.Start())
	go func() {
		cmd.Wait()
		close(s.ended)
	}()
	t.Cleanup(func() {
		cmd.Process.Kill()
		<-s.ended
		if t.Failed() {
			t.Logf("%s wrote:\n%s", strings.Join(cmd.Args, " "), &s.log)
		}
	})
	return s
}

func (s *server) hasEnded() bool {
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

// await waits until a probe succeeds. The server must not end meanwhile.
func (s *server) await(probe func() error) {
	s.t.Helper()
	proc.Until(s.t, patience, func() (bool, string) {
		err := probe()
		if err != nil && s.hasEnded() {
			s.t.Fatalf("%s has ended: %v", s.cmd.Args[0], s.cmd.ProcessState)
		}
		return err == nil, fmt.Sprint(err)
	})
}

// stop sends SIGTERM, after which the server must end with exit code 0.
func (s *server) stop() {
	s.t.Helper()
	must(s.t, s.cmd.Process.Signal(syscall.SIGTERM))
	select {
	case <-s.ended:
	case <-time.After(patience):
		s.t.Fatalf("%s does not stop", s.cmd.Args[0])
	}
	if !s.cmd.ProcessState.Success() {
		s.t.Errorf("%s has ended with %v", s.cmd.Args[0], s.cmd.ProcessState)
	}
}
