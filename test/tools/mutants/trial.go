package main

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/test/sim"
)

// simulation is the package that runs by seeds.
const simulation = "./test/sim"

// trial is a run of some tests. In the simulation, it ends with the first violation.
type trial struct {
	pkg, run string
	profile  string        // of the simulation; "": all
	from     int           // the first seed of the swarm or the callers' suite
	seeds    int           // the most seeds
	seed     string        // this one alone
	limit    time.Duration // 0: long enough to tell that it does not end
}

// named is the test that is named with the bug, or the simulation with the profile that is.
func named(b bug) []trial {
	if b.pkg != "" {
		return []trial{{pkg: b.pkg, run: b.run, limit: testLimit}}
	}
	t := trial{pkg: simulation, run: simulationTest, profile: b.profile, seeds: 18, limit: testLimit}
	if b.profile == sim.Mistakes { // they are short
		t.seeds = 250
	}
	if b.hangs {
		t.seeds, t.limit = 8, 0
	}
	return []trial{t}
}

const (
	simulationTest = "TestSim$"
	testLimit      = 15 * time.Minute
	seedLimit      = 5 * time.Minute // a seed takes seconds, or a minute on a busy machine
)

// simulated returns a trial for each of the first seeds. Those of the profile that is likely to
// catch the bug go first, to save time.
func simulated(b bug, seeds int) []trial {
	var likely, others []trial
	for seed := range seeds {
		if b.profile == sim.Mistakes {
			seed += sim.FirstMistakes
		}
		t := trial{pkg: simulation, run: simulationTest, seeds: 1, seed: strconv.Itoa(seed), limit: seedLimit}
		if sim.Profile(uint64(seed)) == b.profile {
			likely = append(likely, t)
		} else {
			others = append(others, t)
		}
	}
	return append(likely, others...)
}

// outcome is what a trial has shown.
type outcome struct {
	failed  bool
	by      string        // the oracle that found a violation, or the test that failed
	seed    string        // in which the simulation found it
	seeds   int           // that the swarm has run
	stuck   time.Duration // how long the test that did not end had been running
	seconds float64
}

// program is a test binary, with or without a bug.
type program struct {
	binary  string
	overlay string // for a test that builds the product itself
	bug     string // to switch on; see switches.go
}

// start runs the trial.
func (t trial) start(p program) (outcome, error) {
	cmd := exec.Command(p.binary, "-test.v", "-test.run", t.run, "-test.timeout", t.limit.String())
	cmd.Dir = t.pkg
	cmd.Env = append(os.Environ(), "KGS_SIM_STOP=1", "KGS_SIM_FROM=", "KGS_SIM_PROFILE="+t.profile,
		"KGS_SIM_SEEDS="+strconv.Itoa(t.seeds), "KGS_SIM_SEED="+t.seed, switchVariable+"="+p.bug)
	cmd.Env = append(cmd.Env, t.swarmSettings()...)
	cmd.Env = append(cmd.Env, t.callersSettings()...)
	// A property test must not save its failure, or later trials would replay it. Nobody reads a shrunk one.
	cmd.Env = append(cmd.Env, "RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=1ms")
	if p.overlay != "" {
		cmd.Env = append(cmd.Env, "GOFLAGS="+os.Getenv("GOFLAGS")+" -overlay="+p.overlay)
	}
	began := time.Now()
	out, err := cmd.CombinedOutput()
	o := outcome{failed: err != nil, seconds: time.Since(began).Seconds()}
	if exit := (*exec.ExitError)(nil); err != nil && !errors.As(err, &exit) {
		return o, err
	}
	if o.failed {
		o.read(out)
	}
	if t.pkg == swarmPackage || t.pkg == callersPackage {
		o.readSwarm(out)
	}
	return o, nil
}

var (
	violation = regexp.MustCompile(`: seed (\d+) violates ([^:]+): `)
	failure   = regexp.MustCompile(`(?m)^\s*--- FAIL: (\S+)|^(?:panic|fatal error): (.*)`)
	timedOut  = regexp.MustCompile(`(?m)^panic: test timed out after .*\n\s*running tests:\n((?:\s+\S+ \(\S+\)\n)+)`)
	stillOn   = regexp.MustCompile(`(\S+) \((\S+)\)`)
	begun     = regexp.MustCompile(`(?m)^=== CONT +TestSim/seeds/(\d+)$`)
)

// read finds out what has failed.
func (o *outcome) read(out []byte) {
	if found := violation.FindSubmatch(out); found != nil {
		o.seed = string(found[1])
		o.by = string(found[2])
		return
	}
	if last := begun.FindAllSubmatch(out, -1); last != nil {
		o.seed = string(last[len(last)-1][1])
	}
	if at := timedOut.FindSubmatch(out); at != nil {
		for _, test := range stillOn.FindAllSubmatch(at[1], -1) {
			took, err := time.ParseDuration(string(test[2]))
			name, seed, isSeed := strings.Cut(string(test[1]), "/seeds/")
			if err == nil && took >= o.stuck && (isSeed || !strings.HasPrefix(name, "TestSim")) {
				o.stuck = took
				o.seed = seed
				o.by = name + " does not end"
			}
		}
		return
	}
	o.by = "the process ends"
	if found := failure.FindSubmatch(out); found != nil {
		o.by = cmp.Or(string(found[1]), "panic: "+string(found[2]))
	}
}
