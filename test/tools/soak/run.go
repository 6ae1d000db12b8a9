package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// job is one run of a package's tests.
type job struct {
	name        string
	dir         string // of the package
	tests, cpus string // for -run and -cpu
	seed        string // as environment variables, separated by spaces
}

// String returns the command that repeats the job.
func (j job) String() string {
	return fmt.Sprintf("%s go test -count=1 ./%s -run '%s' -cpu %s", j.seed, j.dir, j.tests, j.cpus)
}

// runner runs jobs. It is safe for concurrent use.
type runner struct {
	kept     string   // the directory for the output of failed jobs
	scratch  string   // the directory for test binaries, and for the output of running jobs
	version  string   // of the source
	binaries sync.Map // of func() error by path; each builds one, once
}

func newRunner(kept string) (*runner, error) {
	kept, err := filepath.Abs(kept)
	if err = errors.Join(err, os.MkdirAll(kept, 0o755)); err != nil {
		return nil, err
	}
	version, _ := exec.Command("git", "describe", "--always", "--dirty").Output() // a copy may have no history
	scratch, err := os.MkdirTemp(kept, "running-")
	return &runner{kept: kept, scratch: scratch, version: strings.TrimSpace(string(version))}, err
}

func (r *runner) close() error { return os.RemoveAll(r.scratch) }

// build returns the test binary of a package. Later edits to the source do not change it.
func (r *runner) build(ctx context.Context, dir string) (binary string, err error) {
	binary = filepath.Join(r.scratch, dir, "test")
	once, _ := r.binaries.LoadOrStore(binary, sync.OnceValue(func() error {
		if out, err := exec.CommandContext(ctx, "go", "test", "-vet=off", "-c", "-ldflags=-w", "-o", binary, "./"+dir).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %w\n%s", errBuild, err, out)
		}
		return nil
	}))
	return binary, once.(func() error)()
}

var errBuild = errors.New("the tests do not build")

// run runs a job. If that fails, the error names the file with its output.
func (r *runner) run(ctx context.Context, j job) error {
	binary, err := r.build(ctx, j.dir)
	if err != nil {
		return errors.Join(err, interrupted(ctx))
	}
	temp, err := os.MkdirTemp("", "soak") // a test that panics leaves its files behind
	if err != nil {
		return err
	}
	defer os.RemoveAll(temp)
	out, err := os.CreateTemp(r.scratch, strings.ReplaceAll(j.name, "/", "-")+".*.log")
	if err != nil {
		return err
	}
	defer os.Remove(out.Name())
	fmt.Fprintf(out, "version: %s\nagain: %s\n\n", r.version, j)
	test := exec.CommandContext(ctx, binary, "-test.v", "-test.timeout=1h", "-test.run="+j.tests, "-test.cpu="+j.cpus)
	test.Dir = j.dir
	test.Stdout = out
	test.Stderr = out
	test.Env = append(test.Environ(), strings.Fields(j.seed)...)
	test.Env = append(test.Env, "TMPDIR="+temp, "KGS_TEST_LOG=info", "RAPID_NOFAILFILE=true")
	failed := errors.Join(test.Run(), out.Close())
	if failed == nil {
		return nil
	}
	if err := interrupted(ctx); err != nil {
		return err
	}
	kept := filepath.Join(r.kept, filepath.Base(out.Name()))
	return errors.Join(fmt.Errorf("%w; see %s", failed, kept), os.Rename(out.Name(), kept))
}

// interrupted returns the error of ctx after a short wait, because Ctrl-C may end a child first.
func interrupted(ctx context.Context) error {
	select {
	case <-ctx.Done():
	case <-time.After(time.Second):
	}
	return ctx.Err()
}
