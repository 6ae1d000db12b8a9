package swarm

import (
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	"github.com/kgs-cluster/kgs/test/support/raftcheck"
)

// plan is what a seed decides before its history begins.
type plan struct {
	seed uint64

	// The cluster.
	founders     int
	heartbeat    time.Duration
	latency      time.Duration
	trailing     uint64        // entries that a snapshot leaves in the log
	threshold    uint64        // entries from one snapshot to the next
	hasSnapshots bool          // each node takes one before the first step
	hasPast      bool          // it has grown to three members after many writes; see world.age
	calm         time.Duration // before the first step; after a second, followers have connected to each other

	// The steps.
	steps      int  // that follow the clock; as many may follow events
	isEarly    bool // they begin while the cluster forms
	gap        time.Duration
	faults     []string
	tasks      []string
	faultShare float64                     // of the steps that follow the clock
	triggers   map[raftcheck.Event]float64 // chance that a step follows the event

	// The faults.
	lasting  float64             // share of those that stay until the cluster is stuck
	patience time.Duration       // without a commit, before one of them is mended
	roaming  float64             // chance that a process starts at another address
	late     map[message]float64 // chance that it stalls its connection

	hasLongStalls bool // some outlast raft's timeout

	// The clients.
	writeGap time.Duration
	burst    int // most writes in flight when a fault hits the leader
}

// The kinds from which a plan draws. Those that are listed more than once are drawn more often.
var (
	faultKinds = []string{
		"crash", "crash", "crash", "power", "power", "stop", "side", "side", "side",
		"link", "reset", "stall", "full", "sick", "dying", "slow", "pause", "pause", "pause",
	}
	taskKinds = []string{"snapshot", "compact", "transfer", "transfer", "join", "join", "remove", "replace", "replace", "supplant", "supplant"}

	events = []raftcheck.Event{
		raftcheck.Campaigns, raftcheck.Votes, raftcheck.Leads,
		raftcheck.StoresList, raftcheck.Truncates, raftcheck.Installs,
	}
)

func newPlan(seed uint64) plan {
	r := rand.New(rand.NewPCG(seed, 0))
	beat := pick[time.Duration](r, 50, 50, 100, 100, 100, 100, 100, 300) * time.Millisecond

	p := plan{
		seed:          seed,
		founders:      pick(r, 2, 2, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 3, 4, 5),
		heartbeat:     beat,
		latency:       beat / pick[time.Duration](r, 1000, 100, 30),
		trailing:      pick[uint64](r, 1, 1, 3, 10),
		threshold:     pick[uint64](r, 4, 16, 1<<20, 1<<20),
		hasSnapshots:  r.IntN(4) > 0,
		calm:          pick(r, 0, 0, 1100*time.Millisecond),
		steps:         pick(r, 4, 8, 12),
		isEarly:       r.IntN(5) == 0,
		gap:           spread(r, beat/2, 3*beat),
		faults:        pickSome(r, faultKinds),
		tasks:         pickSome(r, taskKinds),
		faultShare:    pick(r, 0.3, 0.5, 0.8),
		triggers:      map[raftcheck.Event]float64{},
		lasting:       pick(r, 0.1, 0.5, 0.9),
		patience:      spread(r, 2*beat, 8*beat),
		roaming:       pick(r, 0, 0, 0.5, 1),
		late:          map[message]float64{},
		hasLongStalls: r.IntN(25) == 0,
		writeGap:      spread(r, beat/2, 8*beat),
		burst:         pick(r, 0, 0, 4, 30),
	}

	for _, event := range events {
		p.triggers[event] = pick(r, 0, 0, 0, 0.2, 0.7)
	}
	for _, m := range messages {
		p.late[m] = pick(r, 0, 0, m.lateShare())
	}
	if r.IntN(2) == 0 { // few histories have a snapshot at all
		p.late[snapshotRequest] = snapshotRequest.lateShare()
	}

	if p.isEarly {
		p.steps = pick(r, 3, 6)
		p.faults = append(p.faults, "empty")
		p.triggers[pick(r, raftcheck.Votes, raftcheck.Leads, raftcheck.StoresList)] = 0.7
		p.roaming = 0 // the founders must agree on their addresses
	}

	if !p.isEarly && r.IntN(8) == 0 {
		p.hasPast = true
		p.founders = pick(r, 1, 1, 2, 3)
		p.hasSnapshots = false
		p.threshold = 1 << 20
		p.tasks = append(p.tasks, "replace")
		p.triggers[raftcheck.StoresList] = 0.7
	}
	return p
}

// String returns what the trace does not show.
func (p plan) String() string {
	return fmt.Sprintf("seed %d: heartbeat %s, latency %s, a snapshot after %d entries, which leaves %d; faults %s, tasks %s",
		p.seed, p.heartbeat, p.latency, p.threshold, p.trailing, p.faults, p.tasks)
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// pickSome draws one to three kinds.
func pickSome(r *rand.Rand, kinds []string) (some []string) {
	for range 1 + r.IntN(3) {
		some = append(some, pick(r, kinds...))
	}
	return some
}

// spread draws a duration whose logarithm is uniform.
func spread(r *rand.Rand, from, to time.Duration) time.Duration {
	return time.Duration(float64(from) * math.Pow(float64(to)/float64(from), r.Float64()))
}
