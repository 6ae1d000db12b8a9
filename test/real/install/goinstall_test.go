package install

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/kgs-cluster/kgs"

// TestGoInstall follows 'go install github.com/kgs-cluster/kgs/cmd/kgs@main', with the last commit of this tree in the
// place of GitHub. The other modules come from this machine's cache.
//
// That command would compile all of kgs again, because the version is part of every path. So it runs with -n, which
// still fetches the module, checks it and loads its packages. Then the test installs the fetched files as a main
// module, whose packages are in the build cache.
func TestGoInstall(t *testing.T) {
	t.Parallel()
	if exec.Command("git", "-C", "../../..", "rev-parse", "--git-dir").Run() != nil {
		t.Skip("this tree is no git repository")
	}
	dir := t.TempDir()
	repo, modules, clone := dir+"/kgs.git", dir+"/modules", dir+"/clone"
	commit := publish(t, repo)
	cache := run(t, nil, "go", "env", "GOMODCACHE")
	shareModules(t, cache, modules)
	config := write(t, dir+"/gitconfig", "[url \"file://"+repo+"\"]\n\tinsteadOf = https://"+module+"\n")
	env := []string{"GOFLAGS=-trimpath -modcacherw", "GOBIN=" + dir, "CGO_ENABLED=0"}
	plan := run(t, append(env,
		"GIT_CONFIG_GLOBAL="+config, "GIT_ALLOW_PROTOCOL=file", "GOPRIVATE="+module, "GOPROXY=file://"+cache+"/cache/download", "GOSUMDB=off",
		"GOMODCACHE="+modules, "GODEBUG=goindex=0", // an index of the modules at this path would never be used again
	), "sh", "-c", `go install -n "$0" 2>&1`, module+"/cmd/kgs@main")

	fetched := only(t, modules+"/"+module+"@v0.0.0-*-"+commit[:12])
	_, pseudoVersion, _ := strings.Cut(filepath.Base(fetched), "@")
	if !strings.Contains(plan, `mod\t`+module+`\t`+pseudoVersion) {
		t.Errorf("go install would not link the version %s into the program", pseudoVersion)
	}

	run(t, nil, "git", "clone", "--quiet", "--shared", "--no-checkout", repo, clone) // gives the files their version
	must(t, os.CopyFS(clone, os.DirFS(fetched)))
	run(t, env, "go", "install", "-C", clone, "-ldflags=-s", "./cmd/kgs")
	if got := run(t, nil, dir+"/kgs", "version"); !strings.Contains(got, "-dev+"+commit[:12]) {
		t.Errorf("the version of commit %s is %q, want the coming release and the commit", commit, got)
	}
}

// publish creates a repository with one commit, which it returns: the files of this tree's last commit, without the
// history that go would fetch.
func publish(t *testing.T, repo string) (commit string) {
	t.Helper()
	run(t, nil, "git", "init", "--quiet", "--bare", "--initial-branch=main", repo)
	write(t, repo+"/objects/info/alternates", run(t, nil, "git", "rev-parse", "--path-format=absolute", "--git-path", "objects")+"\n")
	tree := run(t, nil, "git", "rev-parse", "HEAD^{tree}")
	commit = run(t, nil, "git", "-C", repo, "-c", "user.name=Test", "-c", "user.email=test@example.org", "commit-tree", "--no-gpg-sign", "-m", "kgs", tree)
	run(t, nil, "git", "-C", repo, "update-ref", "refs/heads/main", commit)
	return commit
}

// shareModules fills a new module cache with links to the modules in another, except for kgs. Unpacking them again
// would take longer than all the rest.
func shareModules(t *testing.T, from, to string) {
	t.Helper()
	own := []string{"cache", "github.com", "kgs-cluster"}
	for _, dir := range []string{"", "github.com", "cache/download", "cache/download/github.com"} {
		must(t, os.MkdirAll(filepath.Join(to, dir), 0o755))
		entries, err := os.ReadDir(filepath.Join(from, dir))
		must(t, err)
		for _, entry := range entries {
			if !slices.Contains(own, entry.Name()) {
				must(t, os.Symlink(filepath.Join(from, dir, entry.Name()), filepath.Join(to, dir, entry.Name())))
			}
		}
	}
}
