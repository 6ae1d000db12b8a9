// Package clients tests the clients for Go, TypeScript and Python, two that are generated from the OpenAPI document,
// and the example files for Java, PHP and Ruby, against real processes.
//
// A test is skipped if its language or npm's registry is not available.
package clients

import (
	"context"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// patience limits each step that must succeed. A busy machine can be very slow.
const patience = 3 * time.Minute

// scratch is a directory for files that outlive a test.
var scratch string

func TestMain(m *testing.M) {
	var err error
	if scratch, err = os.MkdirTemp("", "kgs-clients"); err != nil {
		log.Fatal(err)
	}
	code := m.Run()
	os.RemoveAll(scratch)
	proc.Clean()
	os.Exit(code)
}

// need skips the test unless the command succeeds.
func need(t *testing.T, line ...string) {
	t.Helper()
	if out, err := exec.Command(line[0], line[1:]...).CombinedOutput(); err != nil {
		t.Skipf("%q: %v\n%s", line, err, out)
	}
}

func needNode(t *testing.T) {
	t.Helper()
	need(t, "node", "-e", "process.exit(parseInt(process.versions.node) >= 20 ? 0 : 1)")
	if _, err := exec.LookPath("npm"); err != nil {
		t.Skip("npm is not installed")
	}
}

// compileTime is the limit for a go command. With an empty build cache, a busy machine compiles for
// much longer than any program here may run.
const compileTime = 20 * time.Minute

func attempt(t *testing.T, dir string, line ...string) (output string, err error) {
	limit := patience
	if line[0] == "go" {
		limit = compileTime
	}

	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Dir, cmd.WaitDelay = dir, time.Minute
	out, err := cmd.CombinedOutput()
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	return string(out), err
}

// run runs a command in dir, and returns its output.
func run(t *testing.T, dir string, line ...string) string {
	t.Helper()
	out, err := attempt(t, dir, line...)
	if err != nil {
		t.Fatalf("%q: %v\n%s", line, err, out)
	}
	return out
}

// unreachable matches npm's errors when the registry cannot be reached, but not those for a missing package.
var unreachable = regexp.MustCompile(`ENOTFOUND|EAI_AGAIN|ECONNRE|ETIMEDOUT|UNREACH|ENOTCACHED|TIMEOUT|code E(429|5\d\d)`)

const typescript = "../../../httpapi/typescript"

// addNodeTools gives dir the package.json of the TypeScript client and its development tools. It uses those that
// make lint-clients has installed, unless they are outdated.
func addNodeTools(t *testing.T, dir string) {
	t.Helper()
	run(t, typescript, "cp", "package.json", "package-lock.json", dir)
	modules, err := filepath.Abs(typescript + "/node_modules")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := attempt(t, modules, "test", ".package-lock.json", "-nt", "../package-lock.json"); err == nil {
		run(t, dir, "ln", "-s", modules)
		return
	}
	line := []string{"npm", "ci", "--omit=optional", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline", "--fetch-retries=0", "--fetch-timeout=20000"}
	if out, err := attempt(t, dir, line...); err != nil {
		if err == context.DeadlineExceeded || unreachable.MatchString(out) {
			t.Skipf("npm cannot fetch packages: %v\n%s", err, out)
		}
		t.Fatalf("npm ci: %v\n%s", err, out)
	}
}

// copyOf copies the named files and directories of from to a new directory.
func copyOf(t *testing.T, from string, names ...string) (dir string) {
	t.Helper()
	dir, err := os.MkdirTemp(scratch, "")
	if err != nil {
		t.Fatal(err)
	}
	run(t, from, append(append([]string{"cp", "-R"}, names...), dir)...)
	return dir
}

func write(t *testing.T, dir, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
