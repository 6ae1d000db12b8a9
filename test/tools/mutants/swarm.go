package main

import (
	"regexp"
	"slices"
	"strconv"
	"time"
)

// One process runs the seeds of the swarm in order, until the first violation.
const (
	swarmPackage = "./test/swarm"
	swarmTest    = "TestSwarm$"
	swarmSeeds   = 5000
	swarmLimit   = 3 * time.Hour // the swarm ends a seed that is stuck by itself
)

// forSwarm returns the bugs that are marked for the swarm. If some are named, any bug may be among them.
func forSwarm(names []string) []bug {
	return slices.DeleteFunc(slices.Concat(bugs, fixes), func(b bug) bool {
		return !b.swarm && !slices.Contains(names, b.name)
	})
}

// swarmSettings returns the environment for the swarm. Other tests ignore it.
func (t trial) swarmSettings() []string {
	return []string{
		"KGS_SWARM_STOP=1",
		"KGS_SWARM_FROM=" + strconv.Itoa(t.from),
		"KGS_SWARM_SEEDS=" + strconv.Itoa(t.seeds),
		"KGS_SWARM_SEED=" + t.seed,
	}
}

var swarmBegun = regexp.MustCompile(`(?m)^=== RUN +Test(?:Swarm|Callers)/(\d+)`)

// readSwarm finds out how many seeds have run, and which of them has failed. The callers' suite
// reports like the swarm.
func (o *outcome) readSwarm(out []byte) {
	begun := swarmBegun.FindAllSubmatch(out, -1)
	o.seeds = len(begun)
	if !o.failed || len(begun) == 0 {
		return
	}

	o.seed = string(begun[len(begun)-1][1])
}
