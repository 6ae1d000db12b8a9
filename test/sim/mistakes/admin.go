package mistakes

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/harness"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// Result is what happened in a run.
type Result struct {
	Trace      []string
	Violations []Violation    // at most one
	Mistakes   map[string]int // how often each was made
	Last       string         // the mistake that was made last
	Keys       int
	Lasted     time.Duration
}

// Violation is a broken promise.
type Violation struct{ Oracle, Text string }

// Run simulates one seed. The caller provides the synctest bubble, an empty folder that it deletes
// afterwards, and a logger for each machine.
func Run(seed uint64, tempDir string, log func(machine string) hclog.Logger) Result {
	w := &world{
		began:    time.Now(),
		schedule: log("schedule"),
		net:      memnet.New(),
		books:    newBooks(),
	}
	w.result.Mistakes = map[string]int{}
	ctx, stop := context.WithCancel(context.Background())
	w.tasks.Go(func() { w.watch(ctx) })

	a := &admin{
		world:   w,
		random:  rand.New(rand.NewPCG(seed, 0)),
		log:     log,
		tempDir: tempDir,
		shelf:   map[*machine][]*disk{},
	}
	a.work(seed)

	w.result.Lasted = time.Since(w.began)
	w.kill(w.machines...)
	stop()
	w.tasks.Wait()
	return w.result
}

// admin makes the mistakes and repairs them, on one goroutine.
type admin struct {
	*world
	random   *rand.Rand
	log      func(string) hclog.Logger
	tempDir  string
	defaults cluster.Config
	costs    costs
	members  []*machine           // as the cluster should list them
	shelf    map[*machine][]*disk // copies of their disks
	ids      int                  // used so far
	addrs    int

	isWithinMargin bool // the coming disaster loses fewer of the shop's keys than the margin covers
}

// over is the panic with which the admin leaves a run that cannot go on.
type over struct{}

// mistake needs a cluster of at least so many members.
type mistake struct {
	name    string
	members int
	make    func(*admin)
}

// The first mistake of a run takes turns over the seeds, so that a few seeds make them all.
var mistakes = []mistake{
	{"a stranger at a member's address", 2, (*admin).stranger},
	{"a damaged log", 1, (*admin).damagedLog},
	{"an old copy", 2, (*admin).oldCopy},
	{"lost disks", 2, (*admin).lostDisks},
	{"a majority is rolled back", 3, (*admin).rolledBackMajority},
	{"nodes move", 1, (*admin).move},
	{"recoveries", 2, (*admin).recoveries},
	{"clones", 1, (*admin).clones},
	{"lost files", 1, (*admin).lostFiles},
	{"a name leads to the wrong node", 2, (*admin).wrongName},
	{"a joiner with a loopback address", 1, (*admin).loopbackJoiner},
	{"nodes at each other's addresses", 2, (*admin).swap},
	{"a machine that was replaced by its copy returns", 2, (*admin).leftBehind},
	{"a former member runs a new cluster", 2, (*admin).reusedMachine},
	{"a recovery drill", 2, (*admin).drill},
	{"a replacement", 1, (*admin).replacement},
	{"a recovery by the book", 3, (*admin).recoveryByTheBook},
	{"a hasty recovery", 3, (*admin).hastyRecovery},
	{"two busy sides", 3, (*admin).twoSides},
	{"an old copy serves apart", 1, (*admin).copyServesApart},
	{"a directory without its identity", 2, (*admin).namelessDirectory},
	{"a lost cluster", 1, (*admin).lostCluster},
	{"a needless rejoin", 3, (*admin).needlessRejoin},
	{"the set-up runs again on empty disks", 1, (*admin).setUpAgain},
	{"an absent survivor", 3, (*admin).absentSurvivor},
	{"all disks are put back", 1, (*admin).oldSnapshots},
	{"a long outage", 1, (*admin).longOutage},
}

const (
	mistakesPerRun = 3
	bufferKeys     = 20       // so few that most requests for keys need a lease
	cacheBytes     = 32 << 20 // a smaller cache cannot hold the filters of a large exclusion
)

func (a *admin) work(seed uint64) {
	defer func() {
		if fault := recover(); fault != nil && fault != (over{}) {
			panic(fault)
		}
	}()
	next := mistakes[seed%uint64(len(mistakes))]
	a.form(next.members)
	a.createIdleSpace()
	a.openShop()
	for range mistakesPerRun {
		for len(a.members) < next.members {
			a.grow(false)
		}
		a.trade(a.members...)
		a.catchUp()
		if a.oneIn(3) {
			a.backUp(a.pick(a.members))
		}
		if a.oneIn(3) {
			a.compact()
		}

		a.begin(next.name)
		next.make(a)
		a.lull.Store(false)
		a.awaitWhole()
		a.audit()
		next = mistakes[a.random.IntN(len(mistakes))]
	}
	a.takeAllKeys()
}

// compact has the members drop their logs, so that the next mistake meets nearly empty ones.
func (a *admin) compact() {
	a.note("the cluster is compacted")
	a.count("a compaction")
	a.ask(a.members, harness.StartCompaction)
	time.Sleep(a.upTo(3 * time.Second))
}

func (a *admin) begin(name string) {
	a.note("== %s, among %v", name, a.members)
	a.locked(func() {
		a.result.Last = name
		for _, m := range a.machines {
			m.leased = 0
		}
	})
	a.count(name)
}

func (a *admin) count(name string) { a.locked(func() { a.result.Mistakes[name]++ }) }

// form starts a cluster of at least so many members: all at once, or one that grows.
func (a *admin) form(least int) {
	heartbeat := []time.Duration{300 * time.Millisecond, cluster.DefaultHeartbeat}[a.random.IntN(2)]
	a.defaults = cluster.Config{
		AutoInit:  true,
		Heartbeat: heartbeat,
		Election:  heartbeat,
		BufferMin: bufferKeys,
		BufferMax: bufferKeys,

		MaxDowntime: maxDowntime,
	}
	a.defaults.NoJumps = true // they would hide keys that are issued twice
	if a.oneIn(2) {
		a.defaults.SnapshotInterval = 2 * time.Second
		a.defaults.SnapshotThreshold = 30
		a.defaults.TrailingLogs = 5
	}
	voters := max(least, []int{1, 2, 3, 3, 3, 3, 3, 4, 5}[a.random.IntN(9)])
	founders := voters
	if a.oneIn(3) {
		founders = 1
	}
	a.result.Last = "the first start"
	initial := map[string]string{}
	for range founders {
		m := a.newMachine(a.newID(), a.newAddr())
		if founders == 1 && a.oneIn(3) { // as the package installs it
			m.cfg.ClusterAddr = loopback
		}
		initial[m.id()] = m.addr()
		m.cfg.InitialCluster = initial
		m.cfg.Join = nil
		a.members = append(a.members, m)
	}
	a.stands(sound, a.members...)
	a.start(a.members...)
	a.awaitWhole()
	if first := a.members[0]; first.addr() == loopback {
		a.stop(first)
		a.readdress(map[*machine]string{first: a.newAddr()})
		a.start(first)
		a.judgeMajority()
	}
	if founders == 1 {
		a.backUp(a.members[0])
		a.lengthenLog()
	}
	for len(a.members) < voters {
		a.grow(false)
	}
	if a.oneIn(3) {
		a.grow(true)
	}
}

func (a *admin) newID() string {
	a.ids++
	return fmt.Sprint("n", a.ids)
}

func (a *admin) newAddr() string {
	a.addrs++
	return fmt.Sprintf("host%d:9080", a.addrs)
}

// newMachine has an empty disk, and the settings to join the members.
func (a *admin) newMachine(id, addr string) *machine {
	m := &machine{name: id, cfg: a.defaults, disk: newDisk(), standing: waiting}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, other := range a.machines {
		if other.id() == id {
			m.name += "'"
		}
	}
	for _, other := range a.machines {
		delay := a.upTo(2 * time.Millisecond)
		a.net.Delay(m.name, other.name, delay)
		a.net.Delay(other.name, m.name, delay)
	}
	m.cfg.NodeID, m.cfg.ClusterAddr, m.cfg.Join, m.cfg.Logger = id, addr, addrsOf(a.members), a.log(m.name)
	a.machines = append(a.machines, m)
	return m
}

func addrsOf(machines []*machine) (addrs []string) {
	for _, m := range machines {
		addrs = append(addrs, m.addr())
	}
	return addrs
}

// grow adds a member.
func (a *admin) grow(replica bool) {
	m := a.newMachine(a.newID(), a.newAddr())
	m.cfg.NonVoter = replica
	a.members = append(a.members, m)
	a.start(m)
	a.awaitWhole()
}

func (a *admin) voters() []*machine { return a.those(a.members, (*machine).isVoter) }

// stop stops machines, each gracefully or not.
func (a *admin) stop(machines ...*machine) {
	for _, m := range machines {
		if a.oneIn(3) {
			a.shutDown(m)
		}
		a.kill(m)
	}
}

// upset stops the victims of a mistake under random circumstances. Before, a member may miss
// some writes. Afterwards, each other member may be down, or have restarted.
func (a *admin) upset(victims ...*machine) {
	var lagging *machine
	if len(a.members) > 1 && !a.oneIn(3) {
		if lagging = a.pick(a.members); a.oneIn(2) {
			a.note("%s is cut off", lagging)
			a.cutOff(lagging, true)
		} else {
			a.stop(lagging)
		}
		time.Sleep(time.Second + a.upTo(3*time.Second))
		if !a.lull.Load() && a.oneIn(2) {
			a.trade(without(a.members, lagging)...)
		}
	}
	a.stop(victims...)
	var up []*machine
	for _, m := range without(a.members, victims...) {
		down := m != lagging && a.oneIn(2)
		if down || a.oneIn(3) {
			a.kill(m)
		}
		if !down {
			up = append(up, m)
		}
	}
	if lagging != nil {
		a.cutOff(lagging, false)
	}
	a.start(up...)
	time.Sleep(a.upTo(time.Second) + time.Millisecond)
}

// linger leaves the mistake in place while the sound members return, except for some.
func (a *admin) linger(except ...*machine) {
	time.Sleep(a.defaults.Heartbeat*3 + a.upTo(2*time.Second))
	a.judgeMajority()
	down := a.those(without(a.members, except...), func(m *machine) bool {
		return m.standing == sound && m.process == nil
	})
	for _, m := range a.shuffled(down) {
		a.start(m)
		time.Sleep(a.upTo(time.Second))
	}
	a.judgeMajority()
}

func (a *admin) oneIn(n int) bool                   { return a.random.IntN(n) == 0 }
func (a *admin) upTo(d time.Duration) time.Duration { return time.Duration(a.random.Int64N(int64(d))) }
func (a *admin) pick(machines []*machine) *machine  { return machines[a.random.IntN(len(machines))] }

func (a *admin) shuffled(machines []*machine) []*machine {
	all := without(machines)
	a.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all
}

// some returns at least so many of the machines.
func (a *admin) some(least int, machines []*machine) []*machine {
	return a.shuffled(machines)[:least+a.random.IntN(len(machines)-least+1)]
}
