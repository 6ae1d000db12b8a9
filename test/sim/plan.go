package sim

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
)

const (
	heartbeat = 200 * time.Millisecond
	bufferMin = 200 // keys in the leader's memory
	bufferMax = 2000
)

// plan is what a seed decides.
type plan struct {
	seed         uint64
	profile      profile
	nodes        int
	clients      int
	length       time.Duration // of the nemesis' work
	space        keyspace.Space
	snapshotEach uint64 // log entries
	trailing     uint64
	applies      time.Duration // a node takes up to so long to apply entries
}

// profile is a mix of faults.
type profile struct {
	name   string
	faults []weighted
	// calm: one fault at a time, and only once the one before is over and all
	// nodes have caught up. Then clients of the other nodes may not see any error.
	calm bool
	// graceful: no fault kills or cuts anything. Then no key may be lost either.
	graceful bool
	overlap  bool  // a fault may begin before the last one has ended
	apart    bool  // all links have a delay
	restores bool  // of backups: each burns keys, so the key space is a large one
	quiet    bool  // snapshots are few, so that states on disk are old
	busy     bool  // snapshots are frequent, so that a node that was away needs one
	lulls    bool  // only the nemesis takes snapshots, and they leave almost nothing of the log
	audited  bool  // the books are checked between faults
	badStart bool  // the first start meets a fault
	migrates bool  // a user imports aliases and creates a key space for them
	domains  bool  // a user has links in added domains; no restore or recovery may lose them
	webhook  bool  // and a webhook; the reference cannot replay how setClock corrects it
	users    bool  // others than clients do all that there is to do
	sizes    []int // of the cluster at first; nil: three, sometimes five
}

type weighted struct {
	fault  *fault
	weight int
}

// The seeds from FirstMistakes on have the profile Mistakes, which has its own world: package mistakes.
const (
	Mistakes      = "mistakes"
	FirstMistakes = 1_000_000
)

// Profile returns the name of the mix of faults that a seed uses.
func Profile(seed uint64) string {
	if seed >= FirstMistakes {
		return Mistakes
	}
	return newPlan(seed, 0).profile.name
}

// newPlan draws the plan of a seed. The profiles take turns.
func newPlan(seed uint64, length time.Duration) plan {
	random := rand.New(rand.NewPCG(seed, 0))
	p := plan{
		seed:         seed,
		profile:      profiles[seed%uint64(len(profiles))],
		nodes:        3,
		clients:      6,
		length:       length,
		space:        keyspace.Space{Alphabet: keyspace.Base62, Length: 6},
		snapshotEach: 1 << 20,
		trailing:     1 << 20,
	}
	if p.profile.graceful || p.profile.apart { // the moments in which it can go wrong are short
		p.clients = 20
	}
	if random.IntN(4) == 0 {
		p.nodes = 5
	}
	if random.IntN(3) == 0 && !p.profile.restores { // a million keys: aliases and guesses meet them
		p.space = keyspace.Space{Alphabet: "0123456789", Length: 6}
	}
	switch random.IntN(3) {
	case 0:
		p.snapshotEach, p.trailing = 50, 5
	case 1:
		p.snapshotEach, p.trailing = 500, 100
	}
	if sizes := p.profile.sizes; sizes != nil {
		p.nodes = sizes[random.IntN(len(sizes))]
	}
	if p.profile.quiet && p.snapshotEach == 50 {
		p.snapshotEach, p.trailing = 1<<20, 1<<20
	}
	if p.profile.busy && p.snapshotEach == 500 {
		p.snapshotEach, p.trailing = 50, 5
	}
	if !p.profile.calm {
		p.applies = []time.Duration{0, time.Millisecond, 20 * time.Millisecond}[random.IntN(3)]
	}
	if random.IntN(2) == 0 && p.profile.busy { // a snapshot leaves almost nothing of the log
		p.trailing = 1
	}
	if p.profile.lulls {
		p.snapshotEach, p.trailing = 1<<20, 1
	}
	return p
}

func (p plan) String() string {
	return fmt.Sprintf("seed %d: profile %s, %d nodes, %d clients, %s, keys of %d from %d characters, a snapshot each %d entries, %d kept, applied within %s",
		p.seed, p.profile.name, p.nodes, p.clients, p.length, p.space.Length, len(p.space.Alphabet), p.snapshotEach, p.trailing, p.applies)
}
