// Package clitest runs commands of kgs inside a test, against a fake API or a real node, and
// checks their output.
package clitest

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/interrupt"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Program returns a new tree of commands for each run.
type Program func() *cobra.Command

// With returns a program that has only these commands.
func With(commands ...func() *cobra.Command) Program {
	return func() *cobra.Command {
		root := &cobra.Command{Use: "kgs"}
		for _, command := range commands {
			root.AddCommand(command())
		}
		return cli.Setup(root)
	}
}

// AsKgs is the variable that makes a test binary behave like kgs.
const AsKgs = "KGS_TEST_AS_KGS"

// Main is the TestMain of a package whose tests start the program as a process.
func (p Program) Main(m *testing.M) {
	if os.Getenv(AsKgs) == "" {
		os.Exit(m.Run())
	}

	ctx := interrupt.Catch(true)
	code := p.RunIO(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	interrupt.Reraise(ctx)
	os.Exit(code)
}

// Result is the outcome of a run.
type Result struct {
	Code           int
	Stdout, Stderr string
}

// Want checks the exit code, and that stdout or stderr contains each of the texts. It returns r,
// and the test continues after a failure.
func (r Result) Want(t testing.TB, code int, texts ...string) Result {
	t.Helper()
	output := r.Stdout + r.Stderr
	if r.Code != code {
		t.Errorf("got exit code %d, want %d:\n%s", r.Code, code, output)
	}
	CheckContains(t, output, texts...)
	return r
}

// Run runs a command to its end. Check its exit code, usually with Result.Want. If its --addr names only
// servers of API, it runs in virtual time.
func (p Program) Run(t *testing.T, stdin string, args ...string) Result {
	if callsOnlyAPIs(args) {
		return p.RunInBubble(t, stdin, args...)
	}
	return p.RunContext(t.Context(), stdin, args...)
}

// RunInBubble is Run in virtual time, so a stall of the machine causes no timeout and no second attempt. Virtual time
// stands still while a connection is open, so each address must be that of an API, or have no listener.
func (p Program) RunInBubble(t *testing.T, stdin string, args ...string) (r Result) {
	now := time.Now()
	check.Bubble(t, func(t *testing.T) {
		time.Sleep(time.Until(now)) // a bubble starts in the year 2000
		r = p.RunContext(t.Context(), stdin, args...)
	})
	return r
}

// RunContext is Run for a command that the end of ctx interrupts.
func (p Program) RunContext(ctx context.Context, stdin string, args ...string) Result {
	var stdout, stderr bytes.Buffer
	code := p.RunIO(ctx, args, strings.NewReader(stdin), &stdout, &stderr)
	return Result{code, stdout.String(), stderr.String()}
}

// RunIO runs a command with these streams, and returns its exit code.
func (p Program) RunIO(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	return cli.ExitCode(cli.Run(ctx, p(), args, stdin, stdout, stderr))
}

// CheckOutput checks the output of a command in both formats.
func (p Program) CheckOutput(t *testing.T, url string, args []string, table, jsonLine string) {
	t.Helper()
	for format, want := range map[string]string{"table": table, "json": jsonLine} {
		got := p.Run(t, "", append(args, "--format", format, "--addr", url)...)
		if got.Code != cli.ExitOK || got.Stdout != want {
			t.Errorf("%s --format %s: exit code %d\n%s\nwant\n%s\nstderr %s", strings.Join(args, " "), format, got.Code, got.Stdout, want, got.Stderr)
		}
	}
}

// WriteFile returns the path of a temporary file with this content.
func WriteFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// CheckOneLine checks that text is one line and contains all of want.
func CheckOneLine(t *testing.T, text string, want ...string) {
	t.Helper()
	if strings.Count(text, "\n") != 1 || !strings.HasSuffix(text, "\n") {
		t.Errorf("want one line, got %q", text)
	}
	CheckContains(t, text, want...)
}

// CheckContains checks that text contains all of want.
func CheckContains(t testing.TB, text string, want ...string) {
	t.Helper()
	for _, w := range want {
		if !strings.Contains(text, w) {
			t.Errorf("it does not say %q:\n%s", w, text)
		}
	}
}

// Column returns one column of tab-separated lines.
func Column(text string, at int) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		out.WriteString(strings.Split(strings.TrimSuffix(line, "\n"), "\t")[at] + "\n")
	}
	return out.String()
}

// Buffer is a buffer that is safe for concurrent use.
type Buffer struct {
	mu     sync.Mutex
	buffer bytes.Buffer
}

func (b *Buffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buffer.Write(p)
}

func (b *Buffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buffer.String()
}
