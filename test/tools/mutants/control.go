package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// controls are trials without a bug, each run once.
type controls struct {
	dir      string // of the test binaries
	outcomes map[trial]outcome
	overlay  string          // adds the switches to the test binaries
	switched map[string]bool // the bugs that have a switch
}

func newControls() (*controls, error) {
	dir, err := os.MkdirTemp("", "kgs-control-")
	return &controls{dir: dir, outcomes: map[trial]outcome{}}, err
}

// binary returns the tests of a package with all switches. It builds them on first use.
func (c *controls) binary(pkg string) (string, error) {
	path := filepath.Join(c.dir, strings.ReplaceAll(pkg, "/", "_"))
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	return path, build(pkg, c.overlay, path)
}

// share lets the controls and all bugs that can have a switch use one build of each package.
func (c *controls) share(bugs []bug) error {
	files, switched, err := withSwitches(bugs)
	if err != nil {
		return err
	}
	overlay, err := writeOverlay(c.dir, files)
	if err != nil {
		return err
	}

	// The simulation imports nearly everything, so it shows whether the switches compile.
	c.overlay = overlay
	if _, err := c.binary(simulation); err != nil {
		c.overlay = ""
		return err
	}
	c.switched = switched
	return nil
}

// withBug returns the tests of a package with the bug. If necessary, it builds them in dir.
func (c *controls) withBug(b bug, pkg, dir string) (p program, err error) {
	// Tests of real processes build the product themselves, without the switches.
	if c.switched[b.name] && !strings.HasPrefix(pkg, "./test/real/") {
		binary, err := c.binary(pkg)
		return program{binary: binary, bug: b.name}, err
	}

	if p.overlay, err = b.plant(dir); err != nil {
		return p, err
	}
	p.binary = filepath.Join(dir, "test")
	return p, build(pkg, p.overlay, p.binary)
}

func (c *controls) run(t trial) (outcome, error) {
	if o, ok := c.outcomes[t]; ok {
		return o, nil
	}
	binary, err := c.binary(t.pkg)
	if err != nil {
		return outcome{}, err
	}
	o, err := t.start(program{binary: binary})
	c.outcomes[t] = o
	return o, err
}

// A test that does not end has run for so long, and this many times as long as without
// the bug.
const (
	stuckFor   = time.Minute
	stuckTimes = 4
)

// verdict is what the trials of a bug have shown.
type verdict struct {
	caught  bool
	by      string  // the oracle or test that detected the bug
	seed    string  // in which it did
	runs    int     // with the bug; in a suite with seeds, each is one seed
	seconds float64 // of those runs, without the build
}

// try plants the bug and runs the trials until one catches it, or the time is up.
func (b bug) try(trials []trial, limit time.Duration, c *controls) (verdict, error) {
	var m verdict
	dir, err := os.MkdirTemp("", "kgs-mutant-")
	if err != nil {
		return m, err
	}
	defer os.RemoveAll(dir)
	p, err := c.withBug(b, trials[0].pkg, dir)
	if err != nil {
		return m, err
	}
	for _, t := range trials {
		if t.limit == 0 {
			if t.limit, err = c.tooLong(t); err != nil {
				return m, err
			}
		}
		if m.seconds >= limit.Seconds() {
			break
		}
		o, err := t.start(p)
		m.runs += max(o.seeds, 1)
		m.seconds += o.seconds
		if err != nil {
			return m, err
		}
		if m.caught, err = c.confirm(t, o); m.caught || err != nil {
			m.by = o.by
			m.seed = o.seed
			return m, err
		}
	}
	return m, nil
}

// tooLong is a limit for a trial that does not end with the bug: after the seeds that end,
// the one that does not has run for as long as confirm wants.
func (c *controls) tooLong(t trial) (time.Duration, error) {
	t.limit = testLimit
	control, err := c.run(t)
	return stuckFor + time.Duration(2*control.seconds*float64(time.Second)), err
}

// confirm reports whether the trial has failed because of the bug. If it failed, the control
// is the same trial; of the simulation, only the seed that failed.
func (c *controls) confirm(t trial, o outcome) (bool, error) {
	if !o.failed || o.stuck > 0 && o.stuck < stuckFor {
		return false, nil
	}
	if t.limit = testLimit; o.seed != "" {
		t.seed, t.profile, t.seeds = o.seed, "", 1
	}
	control, err := c.run(t)
	if err != nil {
		return false, err
	}
	if control.failed || o.stuck > 0 && control.seconds*stuckTimes > o.stuck.Seconds() {
		fmt.Printf("%s (seed %q), and without the bug: %s after %.0f s\n", o.by, o.seed, cmp.Or(control.by, "nothing"), control.seconds)
		return false, nil
	}
	return true, nil
}
