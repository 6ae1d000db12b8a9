// Command mutants proves the proof: it plants bugs in copies of the product, one at a
// time, and reports which test or oracle detects each of them.
//
//	go run ./test/tools/mutants [NAME...]          against the test that is named with the bug
//	go run ./test/tools/mutants -sim [NAME...]     against the simulation, with all its profiles
//	go run ./test/tools/mutants -swarm [NAME...]   against the swarm; by default, the bugs that are marked for it
//	go run ./test/tools/mutants -callers [NAME...] against the callers' suite; by default, the bugs in heldKeys
//
// A bug counts as caught only if the same run passes without it. The working tree is not
// changed: the go command gets the changed files as an overlay.
//
// make mutants passes ARGS on.
//
// A test that was written for a bug says little about other bugs. So -sim tries each bug with the simulation alone,
// for up to 250 seeds (-tries) or 10 minutes, and fails if the simulation detects fewer than nine in ten. The list
// includes bugs that the product once had. Many of the simulation's checks were written with these bugs in view, so
// expect it to detect a smaller share of unknown bugs. It also misses the removal of some guards against admins'
// mistakes.
//
// The simulation misses these bugs. To detect them, it probably needs:
//   - heartbeat-fast-path: a pause inside raft's main loop
//   - failed-write-stays: a crash before the next write, and an oracle for failed entries
//   - stream-never-let-go: a snapshot larger than raft's send buffer
//   - leaderless-too-soon: a visit to an expired link just after its extension and a cut
//   - restriction-refuses-returns: a user who returns keys of a restricted key space
//   - gap-refuses-leases: one request for more keys than a recovery's margin
//   - margin-ignores-words: blocked words, and a lost history that uses nearly the whole margin
//   - changes-overtake-checks, snapshot-dropped-early, commit-beyond-sent, members-by-flushed-state,
//     floor-is-dropped: more seeds
package main

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"
)

func main() {
	sim := flag.Bool("sim", false, "try each bug with the simulation, not with the test that is named with it")
	swarm := flag.Bool("swarm", false, "try bugs with the swarm; the column runs says how many seeds it needs")
	callers := flag.Bool("callers", false, "like -swarm, but with the callers' suite")
	seeds := flag.Int("seeds", 0, "with -sim, -swarm or -callers: use the seeds below this one (default 250, and 5000 with -swarm)")
	tries := flag.Int("tries", 250, "with -sim: the most seeds to try for a bug")
	skip := flag.Int("skip", 0, "with -sim, -swarm or -callers: leave out this many seeds, to continue an earlier run")
	limit := flag.Duration("for", 10*time.Minute, "with -sim: the longest time for a bug")
	flag.Parse()
	if *swarm {
		*seeds = cmp.Or(*seeds, swarmSeeds)
		*tries = *seeds
	}
	*seeds = cmp.Or(*seeds, 250)
	if *skip < 0 || *skip >= min(*seeds, *tries) {
		fmt.Fprintln(os.Stderr, "mutants: no seed is left: -skip must be at least 0, and less than -seeds and -tries")
		os.Exit(2)
	}
	var err error
	switch {
	case *swarm:
		err = run(forSwarm(flag.Args()), flag.Args(), 1, testLimit, func(bug) []trial {
			return []trial{{pkg: swarmPackage, run: swarmTest, from: *skip, seeds: *seeds - *skip, limit: swarmLimit}}
		})
	case *callers:
		err = run(forCallers(flag.Args()), flag.Args(), 1, testLimit, func(bug) []trial {
			return []trial{{pkg: callersPackage, run: callersTest, from: *skip, seeds: *seeds - *skip, limit: swarmLimit}}
		})
	case *sim:
		err = run(slices.Concat(bugs, fixes), flag.Args(), enough, *limit, func(b bug) []trial {
			return simulated(b, *seeds)[*skip:min(*seeds, *tries)]
		})
	default:
		err = run(slices.Concat(bugs, repairs, clients), flag.Args(), 1, testLimit, named)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

// enough of the bugs must be caught by the simulation.
const enough = 0.9

// run tries the bugs, or those that are named, and prints what comes of it.
func run(bugs []bug, names []string, least float64, limit time.Duration, trials func(bug) []trial) error {
	controls, err := newControls()
	if err != nil {
		return err
	}
	defer os.RemoveAll(controls.dir)
	for _, name := range names {
		if !slices.ContainsFunc(bugs, func(b bug) bool { return b.name == name }) {
			return fmt.Errorf("no bug is named %q: see test/tools/mutants/bugs.go, and with -sim or -swarm also fixes.go", name)
		}
	}

	// All bugs get their switch, so that the next run finds the build in the cache.
	if err := controls.share(bugs); err != nil {
		fmt.Fprintln(os.Stderr, "mutants: each bug gets a build of its own:", err)
	}

	var tried, caught int
	fmt.Println("| bug | what is wrong | caught by | seed | runs | seconds |\n|---|---|---|---|---|---|")
	for _, b := range bugs {
		if len(names) > 0 && !slices.Contains(names, b.name) {
			continue
		}
		m, err := b.try(trials(b), limit, controls)
		by := "**nothing**"
		if err != nil {
			by, m.caught = err.Error(), false
		}
		if m.caught {
			caught++
			by = m.by
		}
		fmt.Printf("| %s | %s | %s | %s | %d | %.0f |\n", b.name, b.words, by, m.seed, m.runs, m.seconds)
		tried++
	}
	fmt.Printf("\n%d of %d bugs were caught\n", caught, tried)
	if float64(caught) < least*float64(tried) {
		return fmt.Errorf("%d bugs were not caught", tried-caught)
	}
	return nil
}
