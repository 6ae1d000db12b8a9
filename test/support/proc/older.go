package proc

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// olderBuilds holds an *olderBuild for each hash of a commit.
var olderBuilds sync.Map

type olderBuild struct {
	mu  sync.Mutex
	dir string // "" until a build has succeeded
}

// BinaryOf returns the path of cmd/kgs of another commit. It builds each commit once per test process.
func BinaryOf(tb testing.TB, commit string) string {
	tb.Helper()
	hash := Git(tb, "rev-parse", "--verify", commit)
	stored, _ := olderBuilds.LoadOrStore(hash, &olderBuild{})
	b := stored.(*olderBuild)

	b.mu.Lock()
	defer b.mu.Unlock()
	if b.dir == "" {
		b.dir = buildCommit(tb, hash)
	}
	return filepath.Join(b.dir, "kgs-old")
}

// withoutDWARF saves a quarter of the compiler's time, and changes no machine code. It does not apply to dependencies,
// which the build cache may have with their debug information.
const withoutDWARF = "-gcflags=github.com/kgs-cluster/kgs/...=-dwarf=false"

// buildCommit builds a commit in a separate clone. It returns a directory with the binary, which outlives the test.
func buildCommit(tb testing.TB, hash string) (dir string) {
	tb.Helper()
	clone := tb.TempDir()
	Git(tb, "clone", "--quiet", "--no-checkout", "--shared", Git(tb, "rev-parse", "--show-toplevel"), clone)
	Git(tb, "-C", clone, "checkout", "--quiet", hash)

	dir, err := os.MkdirTemp("", "kgs-bin-")
	check.NoError(tb, err)
	build := exec.Command("go", "build", stripped, withoutDWARF, "-o", filepath.Join(dir, "kgs-old"), "./cmd/kgs")
	build.Dir = clone
	if out, err := build.CombinedOutput(); err != nil {
		os.RemoveAll(dir)
		tb.Fatalf("build %s: %v\n%s", hash, err, out)
	}
	tb.Logf("built %s", Git(tb, "log", "-1", "--oneline", hash))
	return dir
}

// Git runs git and returns its output. It skips the test if git fails, as it does outside a full clone.
func Git(tb testing.TB, args ...string) string {
	tb.Helper()
	out, err := exec.Command("git", args...).CombinedOutput()
	if err != nil {
		tb.Skipf("needs a git clone with its history: git %s: %v: %s", strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}
