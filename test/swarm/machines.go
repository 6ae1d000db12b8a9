package swarm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/sim/disk"
	"github.com/kgs-cluster/kgs/test/support/memnet"
	"github.com/kgs-cluster/kgs/test/support/raftcheck"
)

// machine is a host with a disk. A successor has the same id, but is another machine.
type machine struct {
	id      string
	name    string // the id, and a ' for each predecessor
	addr    string
	disk    *disk.Disk
	process *process // nil while it is down
	exits   int      // of its processes, by themselves

	isFounder  bool
	isNonVoter bool
	isLeaving  bool // an admin waits for its removal
	isRemoved  bool // it is not started again

	// mayBeRemoved is set once an admin has asked for its removal. Even a request that fails may take effect.
	mayBeRemoved bool

	// What is wrong with it. Faults overlap, so most are counted.
	isAside bool             // it is on the other side of the partition
	cuts    map[*machine]int // of the links from it
	downs   int
	defects map[defect]int
}

// process is one run of a node.
type process struct {
	host    *memnet.Host
	watched *raftcheck.Process
	node    *cluster.Node // nil until it has opened
	pauser  *pauser
	killed  chan struct{}

	hasAddress bool
}

// openProcess returns the machine's process if its node is open, and otherwise nil.
func (m *machine) openProcess() *process {
	if m.process == nil || m.process.node == nil {
		return nil
	}
	return m.process
}

// keepUnsynced is the share of unsynced blocks, in percent, that outlives a process if the power stays on.
const keepUnsynced = 100

// addMachine adds a machine with an empty disk, on the leader's side.
func (w *world) addMachine(id, addr string) *machine {
	predecessors := filter(w.machines, func(m *machine) bool { return m.id == id })
	m := &machine{
		id:      id,
		name:    id + strings.Repeat("'", len(predecessors)),
		addr:    addr,
		disk:    disk.New(w.random, w.archive),
		cuts:    map[*machine]int{},
		defects: map[defect]int{},
	}
	if leader := w.leader(); leader != nil {
		m.isAside = leader.isAside
	}

	for _, other := range w.machines {
		w.net.Delay(m.name, other.name, w.plan.latency)
		w.net.Delay(other.name, m.name, w.plan.latency)
	}
	w.machines = append(w.machines, m)
	w.rewire()
	return m
}

func (w *world) newID() string { return fmt.Sprint("n", len(w.machines)+1) }

// members returns the machines that have not been removed.
func (w *world) members() []*machine {
	return filter(w.machines, func(m *machine) bool { return !m.isRemoved })
}

// up returns the machines whose nodes are open.
func (w *world) up() []*machine {
	return filter(w.machines, func(m *machine) bool { return m.openProcess() != nil })
}

// leader returns the machine that leads in the latest term, or nil.
func (w *world) leader() (leader *machine) {
	var latest uint64
	for _, m := range w.up() {
		if term := m.process.watched.Leads(); term > latest {
			leader, latest = m, term
		}
	}
	return leader
}

const clusterPort = ":9080"

// freeAddress returns an address that no member has.
func (w *world) freeAddress() string {
	for i := 1; ; i++ {
		addr := fmt.Sprint("host", i, clusterPort)
		hasIt := func(m *machine) bool { return m.addr == addr }
		if !slices.ContainsFunc(w.members(), hasIt) && !w.isInUse(addr) {
			return addr
		}
	}
}

func (w *world) isInUse(addr string) bool {
	return slices.ContainsFunc(w.machines, func(m *machine) bool {
		return m.addr == addr && m.process != nil && m.process.hasAddress
	})
}

// leaseAddress chooses where a machine starts. Like a pool of containers, it prefers the address that was vacated
// last, even if a member that is down has had it.
func (w *world) leaseAddress(m *machine) {
	roams := w.isHostile && w.random.Float64() < w.plan.roaming
	if !roams && !w.isInUse(m.addr) {
		return
	}

	others := filter(w.vacated, func(addr string) bool { return addr != m.addr && !w.isInUse(addr) })
	if len(others) > 0 {
		m.addr = others[len(others)-1]
	} else {
		m.addr = w.freeAddress()
	}
	w.hasMoved = true
}

// start starts a process, unless one runs or the machine is to stay down.
func (w *world) start(m *machine) {
	if m.process != nil || m.downs > 0 || m.isRemoved {
		return
	}

	w.leaseAddress(m)
	w.note("%s starts at %s", m.name, m.addr)
	w.count("starts")

	p := &process{host: w.net.Node(m.name), killed: make(chan struct{}), hasAddress: true}
	p.pauser = &pauser{plan: w.plan, killed: p.killed, random: rand.New(rand.NewPCG(w.random.Uint64(), 3))}
	m.process = p
	w.stalls.watch(m.name, p.host)
	w.spoilDisk(m)

	cfg := w.config(m)
	cfg.Network = p.host
	cfg.Fatal = func(err error) {
		w.post(func() { w.exited(m, p, err) })
	}
	p.watched = w.judge.Watch(&cfg, m.disk, func(event raftcheck.Event) {
		w.note("  %s %s", m.name, event)
		w.post(func() { w.follow(event, m) })
	})
	p.pauser.attach(&cfg)

	w.tasks.Go(func() { w.serve(p, cfg) })
}

// serve opens a node, and closes it after it was killed.
func (w *world) serve(p *process, cfg cluster.Config) {
	node, err := cluster.Open(cfg)
	if err != nil {
		cfg.Fatal(err)
		return
	}

	p.watched.Opened(node)
	w.post(func() { p.node = node })

	<-p.killed
	_ = node.Close() // its disk and its network are no longer the machine's
}

func (w *world) config(m *machine) cluster.Config {
	cfg := cluster.Config{
		AutoInit:          true,
		NodeID:            m.id,
		DataDir:           disk.DataDir,
		ClusterAddr:       m.addr,
		NonVoter:          m.isNonVoter,
		BufferMin:         8,
		BufferMax:         16,
		NoJumps:           true,
		CacheBytes:        1 << 20,
		LinkCacheBytes:    1 << 20,
		Heartbeat:         w.plan.heartbeat,
		Election:          w.plan.heartbeat,
		SnapshotInterval:  w.plan.heartbeat,
		SnapshotThreshold: w.plan.threshold,
		TrailingLogs:      w.plan.trailing,
		Logger:            w.logger(m),
	}

	if m.isFounder {
		cfg.InitialCluster = w.founderAddresses()
		return cfg
	}

	for _, other := range w.members() {
		if other != m {
			cfg.Join = append(cfg.Join, other.addr)
		}
	}

	// The last member still needs the setting, although nobody answers there.
	if len(cfg.Join) == 0 {
		cfg.Join = []string{"gone" + clusterPort}
	}
	return cfg
}

// founderAddresses returns where the founders or their successors are now.
func (w *world) founderAddresses() map[string]string {
	addresses := map[string]string{}
	for _, m := range w.machines {
		if m.isFounder || addresses[m.id] != "" {
			addresses[m.id] = m.addr
		}
	}
	return addresses
}

// kill ends the machine's process, if it has one. Each block that was not synced survives with a chance in percent.
func (w *world) kill(m *machine, unsynced int) {
	p, old := m.process, m.disk
	if p == nil {
		return
	}

	p.host.Kill()
	p.watched.End()
	if w.ctx.Err() == nil {
		m.disk = old.Crash(unsynced, w.random)
	}
	m.process = nil
	w.vacated = append(w.vacated, m.addr)

	// What is left of the process must be able to close.
	old.Log.KeepIn(disk.NewArchive())
	old.Heal()
	close(p.killed)
}

// exited is for a process that cannot go on. A supervisor starts it again, ever later.
func (w *world) exited(m *machine, p *process, err error) {
	if m.process != p {
		return
	}

	w.note("%s exits: %.200s", m.name, err)
	w.checkExit(m, err)

	w.kill(m, keepUnsynced)
	w.after(time.Second<<min(m.exits, 3), func() { w.start(m) })
	m.exits++
}
