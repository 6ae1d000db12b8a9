package install

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// The version is part of every path, so no package of kgs is in the build cache. Without optimizations, they compile in half the time.
const quickly = "-gcflags=github.com/kgs-cluster/kgs/...=-N -l -dwarf=false"

// TestGoInstall installs the program from a git repository, as 'go install github.com/kgs-cluster/kgs/cmd/kgs@main'
// does, with the last commit of this tree in the place of GitHub. The other modules come from this machine's cache.
func TestGoInstall(t *testing.T) {
	t.Parallel()
	if exec.Command("git", "-C", "../..", "rev-parse", "--git-dir").Run() != nil {
		t.Skip("this tree is no git repository")
	}
	dir := t.TempDir()
	repo := dir + "/kgs.git"
	commit := run(t, nil, "git", "-C", "../..", "rev-parse", "HEAD")
	run(t, nil, "git", "init", "--quiet", "--bare", "--initial-branch=main", repo)
	run(t, nil, "git", "-C", repo, "config", "receive.shallowUpdate", "true") // this tree may be a shallow clone
	run(t, nil, "git", "-C", "../..", "push", "--quiet", repo, commit+":refs/heads/main")
	config := filepath.Join(dir, "gitconfig")
	if err := os.WriteFile(config, []byte("[url \"file://"+repo+"\"]\n\tinsteadOf = https://github.com/kgs-cluster/kgs\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	run(t, []string{
		"GIT_CONFIG_GLOBAL=" + config, "GIT_ALLOW_PROTOCOL=file",
		"GOPRIVATE=github.com/kgs-cluster/kgs", "GOPROXY=file://" + run(t, nil, "go", "env", "GOMODCACHE") + "/cache/download", "GOSUMDB=off",
		"GOMODCACHE=" + dir + "/modules", "GOFLAGS=-trimpath -modcacherw", "GOBIN=" + dir, "CGO_ENABLED=0",
	}, "go", "install", quickly, "-ldflags=-s", "github.com/kgs-cluster/kgs/cmd/kgs@main")
	if got := run(t, nil, dir+"/kgs", "version"); !strings.HasPrefix(got, "kgs v0.0.0-") || !strings.Contains(got, commit[:12]) {
		t.Errorf("the version of commit %s is %q", commit, got)
	}
}
