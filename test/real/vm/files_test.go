//go:build linux

package vm

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// released is the commit of the newest release, whose package the guest upgrades.
const released = "a078d322"

//go:embed debian.sh
var debianScript string

//go:embed server.sh
var serverScript string

// checkTools fails unless this machine can build and run a guest.
func checkTools(t *testing.T) {
	t.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin") // for mkfs.ext4
	tools := [][2]string{
		{"qemu-system-x86_64", "qemu-system-x86"}, {"qemu-img", "qemu-utils"}, {"mmdebstrap", "mmdebstrap"},
		{"fakeroot", "fakeroot"}, {"mkfs.ext4", "e2fsprogs"}, {"git", "git"}, {"npm", "npm"},
		{"ip", "iproute2"}, {"ssh", "openssh-client"},
	}
	if os.Geteuid() != 0 {
		tools = append(tools, [2]string{"newuidmap", "uidmap"})
	}
	var programs, packages []string
	for _, tool := range tools {
		if _, err := exec.LookPath(tool[0]); err != nil {
			programs, packages = append(programs, tool[0]), append(packages, tool[1])
		}
	}
	if programs != nil {
		t.Fatalf("cannot find %s; on Debian, run: sudo apt install %s", strings.Join(programs, ", "), strings.Join(packages, " "))
	}
}

// onHost runs a script in a directory of this machine.
func onHost(t *testing.T, dir, script string, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", append([]string{"-euc", script, "bash"}, args...)...)
	cmd.Dir, cmd.WaitDelay = dir, time.Minute
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s\n%v\n%s", script, err, out)
	}
}

// cached returns a directory that a script has filled, in this run or an earlier one.
func cached(t *testing.T, name, script string, args ...string) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	check.NoError(t, err)
	dir := filepath.Join(cache, "kgs-vm", name)
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	t.Logf("building %s, which later runs reuse", dir)
	partial := dir + ".partial"
	check.NoError(t, os.RemoveAll(partial))
	check.NoError(t, os.MkdirAll(partial, 0o755))
	onHost(t, partial, script, args...)
	check.NoError(t, os.Rename(partial, dir))
	return dir
}

// debian returns the directory with the files of debian.sh.
func debian(t *testing.T) string {
	return cached(t, fmt.Sprintf("debian-%.6x", sha256.Sum256([]byte(debianScript))), debianScript)
}

// serverImage returns the directory with the files of server.sh.
func serverImage(t *testing.T) string {
	return cached(t, fmt.Sprintf("server-%.6x", sha256.Sum256([]byte(serverScript))), serverScript)
}

// packFiles writes files.tar into dir. It has the package and the image of this tree, and the released package.
func packFiles(t *testing.T, dir string) {
	if exec.Command("git", "cat-file", "-e", released).Run() != nil {
		t.Fatalf("the upgrade needs commit %s: use a git clone, and run 'git fetch --unshallow' if it is shallow", released)
	}

	root, err := filepath.Abs(repository)
	check.NoError(t, err)
	old := cached(t, released, `
		git clone --quiet --no-checkout --shared "$1" source
		git -C source checkout --quiet "$2"
		make -C source package GOARCH=amd64 VERSION="$2" PACKAGES=bin/packages
		mv source/bin/packages/kgs_*.deb released.deb
		rm -rf source`, root, released)

	makeRelease(t, dir)
	onHost(t, dir, `
		mv kgs_*.deb kgs.deb
		tar -cf files.tar kgs.deb image.tar image.txt -C "$1" released.deb`, old)
}

// makeRelease writes a release of this tree into dir. Its image is image.tar.
func makeRelease(t *testing.T, dir string) {
	root, err := filepath.Abs(repository)
	check.NoError(t, err)

	t.Log("make release")
	onHost(t, dir, `
		make -C "$1" release PLATFORMS=linux/amd64 RELEASE="$PWD"
		mv kgs_*_image_amd64.tar image.tar`, root)
}
