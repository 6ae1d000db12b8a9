package proc

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// BinaryOf builds cmd/kgs of another commit in a separate clone, and returns the path of the binary.
func BinaryOf(tb testing.TB, commit string) string {
	tb.Helper()
	dir, root := tb.TempDir(), Git(tb, "rev-parse", "--show-toplevel")
	hash := Git(tb, "rev-parse", "--verify", commit)
	Git(tb, "clone", "--quiet", "--no-checkout", "--shared", root, dir)
	Git(tb, "-C", dir, "checkout", "--quiet", hash)
	binary := filepath.Join(dir, "kgs-old")
	build := exec.Command("go", "build", stripped, "-o", binary, "./cmd/kgs")
	build.Dir = dir
	if out, err := build.CombinedOutput(); err != nil {
		tb.Fatalf("build %s: %v\n%s", commit, err, out)
	}
	tb.Logf("built %s", Git(tb, "log", "-1", "--oneline", hash))
	return binary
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
