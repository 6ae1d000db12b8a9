// Package install tests the packages that make package builds.
package install

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/check"
	"github.com/kgs-cluster/kgs/test/ports"
	"github.com/kgs-cluster/kgs/test/proc"
)

const (
	version   = "v1.2.3-4-gabcdef0"
	generator = "/usr/lib/systemd/system-generators/kgs-credentials"
)

// unreachable matches Go's errors when nfpm cannot be fetched.
var unreachable = regexp.MustCompile(`no such host|connection refused|i/o timeout|network is unreachable|module lookup disabled`)

// run runs a command that must succeed.
func run(t *testing.T, env []string, name string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute) // the first build fetches and compiles nfpm
	defer cancel()
	var said bytes.Buffer
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env, cmd.Stderr = append(os.Environ(), env...), &said
	out, err := cmd.Output()
	if err != nil && unreachable.Match(said.Bytes()) {
		t.Skipf("nfpm cannot be fetched: %v\n%s", err, said.Bytes())
	}
	if err != nil {
		t.Fatalf("%s %s: %v\n%s%s", name, strings.Join(args, " "), err, out, said.Bytes())
	}
	return strings.TrimSpace(string(out))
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

// TestPackages unpacks the .deb, starts the node as its unit and its settings say, takes a key, creates a link
// and follows it.
func TestPackages(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("dpkg-deb"); err != nil {
		t.Skip("dpkg-deb is not installed")
	}
	packages, root := t.TempDir(), t.TempDir()
	run(t, nil, "make", "-C", "../..", "package", "VERSION="+version, "PACKAGES="+packages)
	deb := only(t, packages+"/kgs_1.2.3+4.gabcdef0_*.deb")
	run(t, nil, "dpkg-deb", "-x", deb, root)
	kgs := root + "/usr/bin/kgs"
	if got := run(t, nil, kgs, "version"); !strings.HasPrefix(got, "kgs "+version+" ") {
		t.Errorf("the version is %q", got)
	}

	free := ports.Free(t, 2)
	web, peers := fmt.Sprintf("127.0.0.1:%d", free[0]), fmt.Sprintf("127.0.0.1:%d", free[1])
	env := []string{"KGS_ADDR=http://" + web, "KGS_HTTP_ADDR=" + web, "KGS_CLUSTER_ADDR=" + peers, "KGS_INITIAL_CLUSTER=n1=" + peers}
	node := exec.Command(kgs, command(t, root)...)
	var log proc.Output
	node.Env, node.Stdout, node.Stderr = append(os.Environ(), env...), &log, &log
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- node.Wait() }()
	t.Cleanup(func() {
		node.Process.Kill()
		if t.Failed() {
			t.Log(log.String())
		}
	})
	check.Until(t, time.Minute, func() (bool, string) {
		err := exec.Command(kgs, "health", "--addr", "http://"+web).Run()
		return err == nil, fmt.Sprintf("not healthy: %v\n%s", err, log.String())
	})
	if key := run(t, env, kgs, "keys", "take"); len(key) != 6 {
		t.Errorf("took %q", key)
	}
	run(t, env, kgs, "links", "create", "https://go.dev/", "--alias", "golang")
	browser := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	response, err := browser.Get("http://" + web + "/golang")
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if to := response.Header.Get("Location"); to != "https://go.dev/" {
		t.Errorf("%s to %q", response.Status, to)
	}
	node.Process.Signal(syscall.SIGTERM)
	if err := <-ended; err != nil {
		t.Errorf("the node ended with %v", err)
	}
	if page := run(t, nil, "gzip", "-cd", root+"/usr/share/man/man1/kgs-links-create.1.gz"); !strings.Contains(page, ".SH EXAMPLE") {
		t.Errorf("the man page is\n%s", page)
	}
	only(t, root+"/usr/share/zsh/vendor-completions/_kgs") // Debian's zsh does not search site-functions in /usr/share
	run(t, nil, "test", "-x", root+generator)
	checkOthers(t, packages, kgs)
}

// command returns the arguments in the unit, with paths under root.
func command(t *testing.T, root string) []string {
	t.Helper()
	unit, err := os.ReadFile(root + "/usr/lib/systemd/system/kgs.service")
	if err != nil {
		t.Fatal(err)
	}
	start := regexp.MustCompile(`(?m)^ExecStart=kgs (.*)$`).FindSubmatch(unit)
	if start == nil {
		t.Fatalf("no ExecStart in\n%s", unit)
	}
	if err := os.MkdirAll(root+"/var/lib", 0o755); err != nil {
		t.Fatal(err)
	}
	return strings.Fields(strings.NewReplacer("=/etc/", "="+root+"/etc/", "=/var/", "="+root+"/var/").Replace(string(start[1])))
}

// checkOthers checks that the tarball and the .rpm contain the same program.
func checkOthers(t *testing.T, packages, kgs string) {
	t.Helper()
	dir := t.TempDir()
	run(t, nil, "tar", "-C", dir, "--strip-components=1", "-xzf", only(t, packages+"/kgs_1.2.3+4.gabcdef0_linux_*.tar.gz"))
	run(t, nil, "cmp", kgs, dir+"/bin/kgs")
	run(t, nil, "test", "-x", dir+strings.TrimPrefix(generator, "/usr"))
	rpm := only(t, packages+"/kgs-1.2.3+4.gabcdef0-1.*.rpm")
	if _, err := exec.LookPath("rpm"); err != nil {
		t.Log("rpm is not installed: the .rpm was only built")
		return
	}
	sum, _, _ := strings.Cut(run(t, nil, "sha256sum", kgs), " ")
	if files := run(t, nil, "rpm", "-qp", "--queryformat", "[%{FILENAMES} %{FILEDIGESTS}\n]", rpm); !strings.Contains(files, "/usr/bin/kgs "+sum+"\n") {
		t.Errorf("the .rpm contains\n%s", files)
	}
}
