package install

import (
	"os/exec"
	"strings"
	"testing"
)

const generator = "/usr/lib/systemd/system-generators/kgs-credentials"

// TestPackages checks the files in the packages. make test-special SUITE=vm installs the .deb and runs it.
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
	run(t, nil, "cmp", "../../../deploy/kgs.service", root+"/usr/lib/systemd/system/kgs.service")
	run(t, nil, "cmp", "../../../deploy/kgs.yaml", root+"/usr/share/kgs/kgs.yaml")
	if conffiles, _ := attempt(t, nil, "dpkg-deb", "--info", deb, "conffiles"); conffiles != "" {
		t.Errorf("an upgrade may stop with a question about %s", conffiles)
	}
	if page := run(t, nil, "gzip", "-cd", root+"/usr/share/man/man1/kgs-links-create.1.gz"); !strings.Contains(page, ".SH EXAMPLE") {
		t.Errorf("the man page is\n%s", page)
	}
	only(t, root+"/usr/share/zsh/vendor-completions/_kgs") // Debian's zsh does not search site-functions in /usr/share
	run(t, nil, "test", "-x", root+generator)
	run(t, nil, "grep", "-q", "github.com/hashicorp/raft@", root+"/usr/share/doc/kgs/THIRD-PARTY-LICENSES")
	checkOthers(t, packages, kgs)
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
