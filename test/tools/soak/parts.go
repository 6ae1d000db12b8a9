package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// part is one kind of search.
type part struct {
	name  string
	share int // of the time, relative to the other parts
	next  func() job

	took           time.Duration
	passed, failed int
}

func (p *part) served() time.Duration { return p.took / time.Duration(p.share) }

func (p *part) record(took time.Duration, passed bool) {
	if p.took += took; passed {
		p.passed++
	} else {
		p.failed++
	}
}

// chooseParts returns the named parts, or all if there are no names.
func chooseParts(names, concurrentDirs, propertyFiles []string) ([]*part, error) {
	var concurrent, properties []job
	for _, dir := range concurrentDirs {
		if tests, _ := filepath.Glob(filepath.Join(dir, "*_test.go")); len(tests) == 0 {
			continue
		}
		concurrent = append(concurrent, job{name: path.Clean(dir), dir: path.Clean(dir), tests: ".", cpus: "1,2,8"})
	}
	for _, file := range propertyFiles {
		tests, err := testsIn(file)
		if err != nil {
			return nil, err
		}
		properties = append(properties, job{name: path.Clean(file), dir: path.Dir(file), tests: tests, cpus: "2"})
	}
	all := []*part{
		{name: "sim", share: 3, next: seeds(0)},
		{name: "swarm", share: 2, next: swarmSeeds()},
		{name: "mistakes", share: 1, next: seeds(firstMistakes)},
		{name: "callers", share: 1, next: callersSeeds()},
	}
	if len(concurrent) > 0 {
		all = append(all, &part{name: "concurrent", share: 2, next: inTurns(concurrent)})
	}
	if len(properties) > 0 {
		all = append(all, &part{name: "properties", share: 1, next: inTurns(properties)})
	}
	for _, name := range names {
		if !slices.ContainsFunc(all, func(p *part) bool { return p.name == name }) {
			return nil, fmt.Errorf("no tests for the part %q; make soak has sim, swarm, mistakes, callers, concurrent and properties, or stalls alone", name)
		}
	}
	return slices.DeleteFunc(all, func(p *part) bool { return len(names) > 0 && !slices.Contains(names, p.name) }), nil
}

// firstMistakes is sim.FirstMistakes. Importing it would link all of kgs.
const firstMistakes = 1_000_000

// seeds returns consecutive seeds of the simulation from a random one on, so that the profiles take turns.
func seeds(first int) func() job {
	n := rand.N(firstMistakes)
	return func() job {
		n++
		seed := first + n%firstMistakes
		return job{
			name:  fmt.Sprint("seed-", seed),
			dir:   "test/sim",
			tests: "^TestSim$",
			cpus:  fmt.Sprint(1 + rand.N(2)),
			seed:  fmt.Sprint("KGS_SIM_SEED=", seed),
		}
	}
}

// swarmBatch is how many seeds of the swarm one process runs. That takes about as long as a seed of the simulation.
const swarmBatch = 100

// swarmSeeds returns batches of random seeds of the swarm. A batch stops at a violation, so its logs end there.
func swarmSeeds() func() job {
	return func() job {
		from := rand.Uint32()
		return job{
			name:  fmt.Sprint("swarm-", from),
			dir:   "test/swarm",
			tests: "^TestSwarm$",
			cpus:  fmt.Sprint(1 + rand.N(2)),
			seed:  fmt.Sprintf("KGS_SWARM_FROM=%d KGS_SWARM_SEEDS=%d KGS_SWARM_STOP=1", from, swarmBatch),
		}
	}
}

// callersBatch is swarmBatch for the callers' suite.
const callersBatch = 20

// callersSeeds returns batches of random seeds of the callers' suite.
func callersSeeds() func() job {
	return func() job {
		from := rand.Uint32()
		return job{
			name:  fmt.Sprint("callers-", from),
			dir:   "test/sim/callers",
			tests: "^TestCallers$",
			cpus:  fmt.Sprint(1 + rand.N(2)),
			seed:  fmt.Sprintf("KGS_CALLERS_FROM=%d KGS_CALLERS_SEEDS=%d KGS_CALLERS_STOP=1", from, callersBatch),
		}
	}
}

// inTurns repeats the jobs in a random order, each time with new cases for their property tests.
func inTurns(jobs []job) func() job {
	order, n := rand.Perm(len(jobs)), 0
	return func() job {
		n++
		j := jobs[order[n%len(jobs)]]
		j.seed = fmt.Sprint("RAPID_SEED=", rand.Uint64()|1) // 0 would mean a random one
		return j
	}
}

var testFunc = regexp.MustCompile(`(?m)^func (Test\w*)\(`)

// testsIn returns the pattern that selects the tests of a file. If it has only helpers, that is all of its package.
func testsIn(file string) (string, error) {
	source, err := os.ReadFile(file)
	var names []string
	for _, match := range testFunc.FindAllSubmatch(source, -1) {
		names = append(names, "^"+string(match[1])+"$")
	}
	return strings.Join(names, "|"), err
}
