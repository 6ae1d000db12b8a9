package main

import (
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"log"
	"maps"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/validate"
)

// These tests cover all platforms with stand-ins for the program. test/real/install checks a real release for this machine.

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func testRelease(t *testing.T, version string) *release {
	t.Helper()
	log.SetOutput(io.Discard)
	t.Setenv("SOURCE_DATE_EPOCH", "1700000000")
	r, err := newRelease("../..", t.TempDir(), version)
	must(t, err)
	t.Setenv("SOURCE_DATE_EPOCH", "") // nfpm must get the time from the release
	return r
}

func standIn(system, arch string) program {
	return program{
		platform: platform{system, arch},
		binary:   []byte("kgs for " + system + "/" + arch),
		licenses: tree{"LICENSE": plain(nil)},
		manual:   tree{"man/man1/kgs.1.gz": plain(nil)},
	}
}

func TestVersions(t *testing.T) {
	for described, want := range map[string][3]string{
		"v1.2.0":                  {"1.2.0", "1.2.0", "1.2.0"},
		"v1.2.0-rc.1":             {"1.2.0-rc.1", "1.2.0rc1", "1.2.0-rc.1"},
		"v1.2.0-beta.2-3-g1a2b3c": {"1.2.0-beta.2+3.g1a2b3c", "1.2.0b2+3.g1a2b3c", "1.2.0-beta.2_3.g1a2b3c"},
		"v1.2.0-rc1":              {"1.2.0-rc1", "1.2.0rc1", "1.2.0-rc1"},
		"v1.2.0-pre-dirty":        {"1.2.0-pre+dirty", "1.2.0.dev0+dirty", "1.2.0-pre_dirty"},
		"v1.2.0-dirty":            {"1.2.0+dirty", "1.2.0+dirty", "1.2.0_dirty"},
		"1a2b3c":                  {comingRelease + "-dev+20231114221320.1a2b3c", comingRelease + ".dev0+20231114221320.1a2b3c", comingRelease + "-dev_20231114221320.1a2b3c"},
	} {
		v, err := parseVersion(described, time.Unix(1700000000, 0))
		if got := [3]string{v.String(), v.python(), v.imageTag()}; err != nil || got != want {
			t.Errorf("%s: got %q, %v, want %q", described, got, err, want)
		}
	}
	for _, described := range []string{"", "v1.2.0 beta", "../v1", "v1.2.0-"} {
		if _, err := parseVersion(described, time.Time{}); err == nil {
			t.Errorf("%q is accepted", described)
		}
	}
}

func TestPackagesOfAllPlatforms(t *testing.T) {
	r := testRelease(t, "v1.2.0-rc.1")
	for _, system := range []string{"linux", "darwin", "windows"} {
		for _, arch := range []string{"amd64", "arm64"} {
			must(t, r.writePackages(standIn(system, arch)))
		}
	}
	want := strings.Fields(`kgs-1.2.0-rc.1-1.aarch64.rpm kgs-1.2.0-rc.1-1.x86_64.rpm kgs_1.2.0-rc.1_amd64.deb kgs_1.2.0-rc.1_arm64.deb
		kgs_1.2.0-rc.1_darwin_amd64.tar.gz kgs_1.2.0-rc.1_darwin_arm64.tar.gz kgs_1.2.0-rc.1_linux_amd64.tar.gz kgs_1.2.0-rc.1_linux_arm64.tar.gz
		kgs_1.2.0-rc.1_windows_amd64.zip kgs_1.2.0-rc.1_windows_arm64.zip`)
	if got := slices.Sorted(maps.Keys(r.sums)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}

	windows, err := zip.OpenReader(filepath.Join(r.dir, "kgs_1.2.0-rc.1_windows_arm64.zip"))
	must(t, err)
	defer windows.Close()
	exe, err := windows.Open("kgs-1.2.0-rc.1/kgs.exe")
	must(t, err)
	if got, err := io.ReadAll(exe); string(got) != "kgs for windows/arm64" {
		t.Errorf("kgs.exe is %q, %v", got, err)
	}
	mac, err := exec.Command("tar", "-tzf", filepath.Join(r.dir, "kgs_1.2.0-rc.1_darwin_arm64.tar.gz")).Output()
	if err != nil ||
		!bytes.Contains(mac, []byte("kgs-1.2.0-rc.1/bin/kgs\n")) ||
		bytes.Contains(mac, []byte("systemd")) {
		t.Errorf("the archive for macOS contains\n%s%v", mac, err)
	}
	if got, err := exec.Command("dpkg-deb", "-f", filepath.Join(r.dir, "kgs_1.2.0-rc.1_arm64.deb"), "Version").Output(); err == nil && string(got) != "1.2.0~rc.1\n" {
		t.Errorf("the .deb has the version %q, which must come before 1.2.0", got)
	}
}

// shell runs a script in the directory of a release, and stops at the first command that fails.
func shell(t *testing.T, r *release, script string) {
	t.Helper()
	root, err := filepath.Abs(r.root)
	must(t, err)
	cmd := exec.Command("sh", "-exc", script)
	cmd.Dir, cmd.Env = r.dir, append(os.Environ(), "repository="+root)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

func TestMakePackageClearsOnlyItsOwnFolder(t *testing.T) {
	shell(t, testRelease(t, "v1.2.0"), `
		unset PACKAGES MAKEFLAGS
		mkdir -p bin/packages archive
		touch bin/packages/kgs_1.0.0_arm64.deb bin/packages/kgs-1.0.0-1.x86_64.rpm bin/packages/kgs-notes archive/kgs_1.0.0_amd64.deb
		make -f "$repository/Makefile" package RELEASE_TOOL=true PACKAGES=archive
		ls archive/kgs_1.0.0_amd64.deb bin/packages/kgs_1.0.0_arm64.deb
		make -f "$repository/Makefile" package RELEASE_TOOL=true
		test "$(ls bin/packages)" = kgs-notes`)
}

// The scripts of the .deb create the settings once, and only a purge deletes them. Here their paths are relative.
func TestDebKeepsSettings(t *testing.T) {
	if _, err := exec.LookPath("dpkg-deb"); err != nil {
		t.Skip(err)
	}
	r := testRelease(t, "v1.2.0")
	must(t, r.writePackages(standIn("linux", "amd64")))
	shell(t, r, `
		dpkg-deb -x kgs_*.deb .
		for script in postinst postrm; do dpkg-deb --info kgs_*.deb $script | sed 's| /| ./|g' >$script; done
		sh postinst configure
		cmp "$repository/deploy/kgs.yaml" etc/kgs/kgs.yaml
		echo edited >etc/kgs/kgs.yaml
		sh postrm upgrade; sh postinst configure 1.1.0; sh postrm remove
		grep -x edited etc/kgs/kgs.yaml
		sh postrm purge
		test ! -e etc/kgs/kgs.yaml`)
}

// The second run has another clock, time zone, umask and directory.
func TestPackingIsReproducible(t *testing.T) {
	pack := func(t *testing.T, r *release) {
		linux := standIn("linux", "amd64")
		image, err := r.writeImage(linux)
		must(t, errors.Join(err, r.writeImageDigest([]string{image}), r.writePackages(linux), r.writePackages(standIn("windows", "amd64")),
			r.writePython(), r.writeKubernetes()))
	}
	first := testRelease(t, "v1.2.0")
	pack(t, first)

	defer syscall.Umask(syscall.Umask(0o077))
	defer func(zone *time.Location) { time.Local = zone }(time.Local)
	time.Local = time.FixedZone("", 14*60*60)
	second := testRelease(t, "v1.2.0")
	synctest.Test(t, func(t *testing.T) { pack(t, second) })
	for name, sum := range first.sums {
		if second.sums[name] != sum {
			t.Errorf("%s differs", name)
		}
	}
}

func TestPush(t *testing.T) {
	t.Setenv("HOME", t.TempDir()) // no credentials
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer server.Close()
	repository := strings.TrimPrefix(server.URL, "http://") + "/kgs"

	r := testRelease(t, "v1.2.0")
	var paths []string
	for _, arch := range []string{"arm64", "amd64"} {
		path, err := r.writeImage(standIn("linux", arch))
		must(t, err)
		paths = append(paths, path)
	}
	must(t, r.writeImageDigest(paths))
	must(t, push(t.Context(), r.dir, []string{repository + ":1.2.0", repository + ":latest"}))

	recorded, err := os.ReadFile(filepath.Join(r.dir, digestFile))
	must(t, err)
	for _, tag := range []string{":1.2.0", ":latest"} {
		ref, err := name.ParseReference(repository + tag)
		must(t, err)
		index, err := remote.Index(ref)
		must(t, err)
		must(t, validate.Index(index))
		if digest, _ := index.Digest(); string(recorded) != imageName+":1.2.0@"+digest.String()+"\n" {
			t.Errorf("%s is %s, but the release says %s", tag, digest, recorded)
		}
		for _, arch := range []string{"amd64", "arm64"} {
			image, err := remote.Image(ref, remote.WithPlatform(v1.Platform{OS: "linux", Architecture: arch}))
			must(t, err)
			if root, err := io.ReadAll(mutate.Extract(image)); !bytes.Contains(root, standIn("linux", arch).binary) {
				t.Errorf("%s for %s has another program: %v", tag, arch, err)
			}
		}
	}

	must(t, os.Remove(paths[0]))
	if err := push(t.Context(), r.dir, []string{repository + ":1.2.0"}); err == nil {
		t.Error("an image that lacks a platform was pushed")
	}
}

func TestOnlyThePreviousReleaseIsRemoved(t *testing.T) {
	r := testRelease(t, "v1.2.0")
	must(t, r.write("notes.txt", nil))
	must(t, r.writeSums())
	if err := r.removePrevious(); err == nil {
		t.Error("the files of another project's checksums were removed")
	}
	clear(r.sums)
	must(t, r.write("kgs-client-1.2.0.tgz", nil))
	must(t, r.writeSums())
	must(t, r.removePrevious())
	if left, err := os.ReadDir(r.dir); len(left) != 1 || left[0].Name() != "notes.txt" {
		t.Errorf("left are %v, %v", left, err)
	}
}

func TestWheelLosesNoField(t *testing.T) {
	r := testRelease(t, "v1.2.0")
	r.root = t.TempDir()
	must(t, os.WriteFile(filepath.Join(r.root, "pyproject.toml"), []byte("[project]\ndependencies = ['httpx']\n"), 0o600))
	if _, err := r.wheelMetadata(""); err == nil || !strings.Contains(err.Error(), "project.dependencies") {
		t.Errorf("got %v", err)
	}
}
