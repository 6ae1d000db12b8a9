package install

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/ports"
)

const generator = "/usr/lib/systemd/system-generators/kgs-credentials"

// TestPackages unpacks the .deb, starts the node as its unit and its settings say, takes a key, creates a link
// and follows it.
func TestPackages(t *testing.T) {
	t.Parallel()
	need(t, "dpkg-deb")
	packages, root := release(t), t.TempDir()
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
	node.Env = append(os.Environ(), env...)
	running := start(t, node)
	running.await(func() error { return exec.Command(kgs, "health", "--addr", "http://"+web).Run() })
	if key := run(t, env, kgs, "keys", "take"); len(key) != 6 {
		t.Errorf("took %q", key)
	}
	run(t, env, kgs, "links", "create", "https://go.dev/", "--alias", "golang")
	if to := follow(t, "http://"+web+"/golang"); to != "https://go.dev/" {
		t.Errorf("the link leads to %q", to)
	}
	running.stop()
	if page := run(t, nil, "gzip", "-cd", root+"/usr/share/man/man1/kgs-links-create.1.gz"); !strings.Contains(page, ".SH EXAMPLE") {
		t.Errorf("the man page is\n%s", page)
	}
	only(t, root+"/usr/share/zsh/vendor-completions/_kgs") // Debian's zsh does not search site-functions in /usr/share
	run(t, nil, "test", "-x", root+generator)
	run(t, nil, "grep", "-q", "github.com/hashicorp/raft@", root+"/usr/share/doc/kgs/THIRD-PARTY-LICENSES")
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
