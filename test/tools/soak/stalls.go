package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// stalls is the part that runs each test binary under test/tools/stall. It runs once, whatever the duration.
type stalls struct {
	seed    uint64
	longest time.Duration
	dir     string // of one package; "" means both suites
	tests   string // for -run
	count   int
}

func (s stalls) run(ctx context.Context, r *runner) error {
	if runtime.GOOS != "linux" {
		return errors.New("the part stalls needs Linux")
	}
	stall := filepath.Join(r.scratch, "stall")
	if out, err := exec.CommandContext(ctx, "go", "build", "-o", stall, "./test/tools/stall").CombinedOutput(); err != nil {
		return fmt.Errorf("build test/tools/stall: %w\n%s", err, out)
	}

	record := filepath.Join(r.kept, fmt.Sprintf("stalls-%d.log", s.seed))
	log.Printf("stalls: version %s, seed %d", r.version, s.seed)
	var failures []error
	for _, cmd := range s.commands(ctx, fmt.Sprintf(`"%s" -seed %d -longest %s -log "%s"`, stall, s.seed, s.longest, record)) {
		cmd.Stdout = os.Stdout
		cmd.Stderr = os.Stderr
		cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // make passes it on
		if err := cmd.Run(); err != nil {
			failures = append(failures, fmt.Errorf("%s: %w", strings.Join(cmd.Args[:2], " "), err))
		}
	}

	if err := errors.Join(failures...); err != nil {
		return fmt.Errorf("%w\nthe stalls of seed %d are listed in %s", err, s.seed, record)
	}
	log.Printf("stalls: passed with seed %d", s.seed)
	return os.RemoveAll(record)
}

// commands returns the commands that run the tests, with the command line wrapper in front of each test binary.
func (s stalls) commands(ctx context.Context, wrapper string) []*exec.Cmd {
	flags := []string{fmt.Sprint("-count=", s.count), "-timeout=3h", "-run=" + s.tests, "-exec=" + wrapper}
	if s.dir != "" {
		one := exec.CommandContext(ctx, "go", append([]string{"test", "-vet=off"}, flags...)...)
		one.Dir = s.dir
		return []*exec.Cmd{one}
	}

	// make and then a shell read the flags.
	quote := strings.NewReplacer("$", "$$", "'", `'\''`)
	variable := "TESTFLAGS="
	for _, flag := range flags {
		variable += " '" + quote.Replace(flag) + "'"
	}
	return []*exec.Cmd{
		exec.CommandContext(ctx, "make", "test", variable),
		exec.CommandContext(ctx, "make", "test-real", variable),
	}
}
