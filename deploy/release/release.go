package main

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	homepage = "https://github.com/kgs-cluster/kgs"
	summary  = "Replicated key generation service and link shortener"
	license  = "Apache-2.0"
	sumsFile = "SHA256SUMS"
)

// release writes the files of one version.
type release struct {
	root    string // of the repository
	dir     string // for the files
	version version
	time    time.Time                    // of every file
	sums    map[string][sha256.Size]byte // of the files written so far
}

func newRelease(root, dir, described string) (*release, error) {
	r := &release{root: root, dir: dir, sums: map[string][sha256.Size]byte{}}
	var err error
	if r.time, err = r.sourceTime(); err != nil {
		return nil, err
	}
	if r.version, err = parseVersion(described, r.time); err != nil {
		return nil, err
	}
	return r, os.MkdirAll(dir, 0o777)
}

// sourceTime returns SOURCE_DATE_EPOCH, or else the time of the commit.
func (r *release) sourceTime() (time.Time, error) {
	epoch := os.Getenv("SOURCE_DATE_EPOCH")
	if epoch == "" {
		out, err := r.command(nil, "git", "log", "-1", "--no-show-signature", "--format=%ct")
		if err != nil {
			log.Printf("without a commit or SOURCE_DATE_EPOCH, the files get the current time and cannot be reproduced: %v", err)
			return time.Now().UTC().Truncate(time.Second), nil
		}
		epoch = strings.TrimSpace(out)
	}

	seconds, err := strconv.ParseUint(epoch, 10, 32)
	if err != nil {
		return time.Time{}, fmt.Errorf("SOURCE_DATE_EPOCH is %q: want seconds since 1970", epoch)
	}
	return time.Unix(int64(seconds), 0).UTC(), nil
}

// buildPackages writes the archives and the Linux packages.
func (r *release) buildPackages(platforms []platform) error {
	return r.compileEach(platforms, r.writePackages)
}

// buildAll writes a whole release. It begins with the quick steps, so that a missing tool shows
// early.
func (r *release) buildAll(platforms []platform) error {
	for _, step := range []func() error{r.removePrevious, r.writeTypeScript, r.writePython, r.writeKubernetes} {
		if err := step(); err != nil {
			return err
		}
	}

	var images []string
	err := r.compileEach(platforms, func(p program) error {
		if err := r.writePackages(p); err != nil || p.os != "linux" {
			return err
		}
		image, err := r.writeImage(p)
		images = append(images, image)
		return err
	})
	if err != nil {
		return err
	}
	if err := r.writeImageDigest(images); err != nil {
		return err
	}

	return r.writeSums()
}

// removePrevious deletes the files of an earlier release in the directory, and no others.
func (r *release) removePrevious() error {
	sums, err := os.ReadFile(filepath.Join(r.dir, sumsFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if !bytes.Contains(sums, []byte("  kgs-client-")) {
		return fmt.Errorf("the %s in %s is not of a release of kgs: choose another directory", sumsFile, r.dir)
	}

	for line := range strings.Lines(string(sums)) {
		_, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		if !filepath.IsLocal(name) {
			continue
		}
		if err := os.Remove(filepath.Join(r.dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}

	return os.Remove(filepath.Join(r.dir, sumsFile))
}

// writeSums lists the files for 'sha256sum --check'.
func (r *release) writeSums() error {
	var sums []byte
	for _, name := range slices.Sorted(maps.Keys(r.sums)) {
		sums = fmt.Appendf(sums, "%x  %s\n", r.sums[name], name)
	}
	return r.write(sumsFile, sums)
}

// write adds a file to the release.
func (r *release) write(name string, data []byte) error {
	path := filepath.Join(r.dir, name)
	if err := os.WriteFile(path, data, 0o666); err != nil {
		return err
	}
	r.sums[name] = sha256.Sum256(data)
	log.Print(path)
	return nil
}

// read returns a file of the repository.
func (r *release) read(path string) ([]byte, error) {
	return os.ReadFile(filepath.Join(r.root, path))
}

// command runs a program in the root of the repository, with more variables, and returns its
// output.
func (r *release) command(env []string, name string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Env, cmd.Stderr = r.root, append(os.Environ(), env...), &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s%s", name, strings.Join(args, " "), err, out, stderr.Bytes())
	}
	return string(out), nil
}
