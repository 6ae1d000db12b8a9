package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/test/sim/disk"
	"github.com/kgs-cluster/kgs/test/sim/domains"
	"github.com/kgs-cluster/kgs/test/support/memnet"
	"github.com/kgs-cluster/kgs/test/support/oracle"
	"github.com/kgs-cluster/kgs/test/support/raftcheck"
)

// world is one simulated cluster with all that is around it. It lives in a
// synctest bubble. Its methods are for any goroutine of the bubble, those of
// the nemesis for one.
type world struct {
	plan    plan
	began   time.Time
	passed  atomic.Int64 // nanoseconds that went by in steps, see ages
	aged    atomic.Int64 // nanoseconds from the run's begin to the last step
	lull    atomic.Bool  // the clients pause
	repeats repeats
	trap    atomic.Pointer[trap]
	net     *memnet.Net
	archive *disk.Archive
	raft    *raftcheck.Judge
	history *oracle.History
	counts  *counts
	log     func(id string) hclog.Logger

	// inside has the first violation that raft's judge has found. The judge may be called with mu held.
	inside atomic.Pointer[violation]

	slowSnapshots atomic.Bool // see snapshotStep

	recoveries atomic.Int32 // that have begun

	// buffersTurn keeps a retirement, which empties and refills all buffers of the leader, from
	// falling between the readings of one balance. It is a channel with one slot, because virtual
	// time stands still while a goroutine waits for a mutex.
	buffersTurn chan struct{}

	mu         sync.Mutex
	members    []*member // in the order of their first start; never shrinks
	violations []violation
	trace      []string // what the nemesis did, and when
	backups    [][]byte
	restored   int              // the nemesis' own
	gaveBack   []bool           // whether each deposed leader returned keys; the nemesis' own
	books      books            // the nemesis' own
	edited     []string         // keys of the links that clients have updated or deleted
	acks       []acknowledgment // since the last recovery
	lives      []life           // that a recovery has ended
	intruder   *intruder
	receiver   *domains.Receiver
	issued     issuedKeys
	unanswered uint64         // keys that processes requested from leaders without an answer, see oracle.Rules
	judges     []func(*world) // of who works only in some profiles

	takenDown sync.WaitGroup // of dead processes
	probes    sync.WaitGroup // requests beside the clients' that end by themselves

	// ended is the state that all nodes came to.
	ended struct {
		index    uint64
		digest   [32]byte
		seen     seen
		counters []oracle.Counters
	}
}

// violation is a broken promise, and who saw it.
type violation struct{ oracle, text string }

// member is a node: its disk outlives its processes.
type member struct {
	id     string
	cfg    cluster.Config
	clock  atomic.Int64 // nanoseconds that its clock is off
	random *rand.Rand   // of its disk

	// Guarded by world.mu.
	disk     *disk.Disk
	own      *disk.Disk // while the node runs on a foreign one
	removed  *disk.Disk // one that was removed from the cluster with this node's id; nil: none
	process  *process   // the last one; may be dead
	gone     bool       // removed from the cluster: not started again
	certain  bool       // it was seen as a member, and nobody has asked for its removal since
	ousted   bool       // it was certain, and then its removal was acknowledged
	disks    int        // replaced so far
	standing standing
	knows    uint64      // log index up to which a process that is dead has applied, on this disk
	changes  []oracle.Op // the last ones that clients made through this node
}

// standing is what the cluster owes a member.
type standing int

const (
	joining standing = iota // who does not know yet that it was removed before may refuse it; it tries again
	invited                 // it joins with an empty disk after its removal was acknowledged: nobody may end it
	settled                 // it has all its data: nobody may end it
	leaving                 // an admin has asked for its removal
	foreign                 // it runs on a disk that is not, or not any more, a member's: it must be refused
	ill                     // its disk is dead: it may end, and is not started
)

// process is a node's process, from its start to its death.
type process struct {
	member *member
	// name is who clients talk to: the node, which shows them their own changes also
	// after a restart. With another disk it is another one to them.
	name string
	host *memnet.Host
	disk *disk.Disk
	dead chan struct{} // closed at its death: nothing that it says is heard any more

	watched  *raftcheck.Process
	started  time.Time
	draining atomic.Bool  // it is being stopped: clients go elsewhere
	stopped  atomic.Bool  // it has ended gracefully
	running  atomic.Int64 // requests under way
	reading  gate         // raft, from its log
	applying gate
	restores atomic.Int64 // of snapshots
	contact  contact

	// Set once, before up is closed.
	node *cluster.Node
	http *httpapi.Server
	// guarded is the front end for those who have tokens; the other one lets everybody in.
	guarded *httpapi.Server
	serving serving
	up      chan struct{}
}

func newWorld(p plan, log func(id string) hclog.Logger) *world {
	w := &world{
		plan:    p,
		began:   time.Now(),
		net:     memnet.New(),
		archive: disk.NewArchive(),
		history: &oracle.History{},
		counts:  newCounts(),
		log:     log,

		buffersTurn: make(chan struct{}, 1),
	}
	w.raft = raftcheck.New(w.violateInside)
	w.intruder = &intruder{w: w, random: rand.New(rand.NewPCG(p.seed, 4))}
	w.receiver = domains.NewReceiver(forDomains{w}, p.seed)
	return w
}

// now is the time since the run's begin.
func (w *world) now() time.Duration { return time.Since(w.began) }

// today is what a right clock shows.
func (w *world) today() time.Time { return time.Now().Add(time.Duration(w.passed.Load())) }

// lived is the time since the run's begin by such a clock.
func (w *world) lived() time.Duration { return w.today().Sub(w.began) }

func (w *world) violate(oracle, format string, args ...any) {
	w.conclude(oracle, "at %s: %s", w.now().Round(time.Millisecond), fmt.Sprintf(format, args...))
}

// violateInside keeps a violation of raft's invariants until the world closes. Later ones mostly follow from it.
func (w *world) violateInside(v raftcheck.Violation) {
	text := fmt.Sprintf("at %s: %s", w.now().Round(time.Millisecond), v.Text)
	w.inside.CompareAndSwap(nil, &violation{string(v.Check), text})
}

// conclude reports a violation by the run as a whole.
func (w *world) conclude(oracle, format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.violations = append(w.violations, violation{oracle, fmt.Sprintf(format, args...)})
}

// violated: there is something to tell already.
func (w *world) violated() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.violations) > 0 || w.inside.Load() != nil
}

// note adds a line to the trace.
func (w *world) note(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	text := fmt.Sprintf(format, args...)
	w.trace = append(w.trace, fmt.Sprintf("%9.3fs  %s", w.now().Seconds(), text))
	w.log("schedule").Info(text) // the trace is lost if the run panics or hangs
}

func addr(id string) string { return id + ":9080" }

// add makes a member. initial is empty for one that joins.
func (w *world) add(id string, initial map[string]string) *member {
	m := &member{id: id, random: rand.New(rand.NewPCG(w.plan.seed, uint64(len(w.members)+1000)))}
	m.disk = disk.New(m.random, w.archive)
	m.cfg = cluster.Config{
		NodeID:            id,
		DataDir:           disk.DataDir,
		ClusterAddr:       addr(id),
		HTTPAdvertise:     "http://" + id,
		InitialCluster:    initial,
		AutoInit:          true,
		Keyspace:          w.plan.space,
		BufferMin:         bufferMin,
		BufferMax:         bufferMax,
		Heartbeat:         heartbeat,
		Election:          heartbeat,
		Reserved:          httpapi.Reserved,
		NoJumps:           true,
		SnapshotInterval:  2 * time.Second,
		SnapshotThreshold: w.plan.snapshotEach,
		TrailingLogs:      w.plan.trailing,
		Logger:            w.log(id),
		Now:               func() time.Time { return w.today().Add(time.Duration(m.clock.Load())) },
	}
	if initial == nil {
		for _, other := range w.members { // also those that are down
			m.cfg.Join = append(m.cfg.Join, addr(other.id))
		}
	}
	w.mu.Lock()
	w.members = append(w.members, m)
	w.mu.Unlock()
	return m
}

// start starts a process of the member, unless one runs.
func (w *world) start(m *member) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m.gone || m.process != nil && !m.process.isDead() {
		return
	}
	p := &process{
		name:   fmt.Sprintf("%s (disk %d)", m.id, m.disks),
		member: m,
		host:   w.net.Node(m.id),
		disk:   m.disk,
		dead:   make(chan struct{}),
		up:     make(chan struct{}),
	}
	m.process, p.started = p, time.Now()
	p.contact.last = p.started
	p.disk.Faults.OnLogWrite(func(kind disk.WriteKind, next *disk.Fate) bool { return w.spring(p, kind, next) })

	cfg := w.configure(p)
	w.takenDown.Go(func() { w.run(p, cfg) })
}

// stands notes what the cluster owes the member from now on.
func (w *world) stands(m *member, as standing) {
	w.mu.Lock()
	defer w.mu.Unlock()
	m.standing = as
}

func (w *world) standingOf(m *member) standing {
	w.mu.Lock()
	defer w.mu.Unlock()
	return m.standing
}

// confirm notes that the cluster has shown the node as a member with all its data.
func (w *world) confirm(m *member) {
	w.mu.Lock()
	defer w.mu.Unlock()
	m.standing, m.certain = settled, true
}

// configure returns the settings of a process, and has raft's judge watch it.
func (w *world) configure(p *process) cluster.Config {
	cfg := p.member.cfg
	cfg.Network = p.host
	cfg.Issued = w.issued.by(p)
	cfg.Fatal = func(err error) { go w.fatal(p, err) }
	p.addGates(&cfg, w)
	p.watched = w.raft.Watch(&cfg, p.disk, nil)
	return cfg
}

// run opens the node, and closes it after its death.
func (w *world) run(p *process, cfg cluster.Config) {
	node, err := cluster.Open(cfg)
	if err != nil {
		w.failed(p, fmt.Errorf("start: %w", err))
		return
	}
	p.watched.Opened(node)
	for front, auth := range map[**httpapi.Server]bool{&p.http: false, &p.guarded: true} {
		if *front, err = httpapi.New(httpapi.Config{
			Service:     node,
			BaseURL:     "https://kgs.example",
			Auth:        auth,
			Open:        true,
			WebhookDial: w.receiver.Dial,
			Logger:      cfg.Logger,
		}); err != nil {
			panic(err)
		}
	}
	p.node = node
	w.serve(p)
	w.probes.Go(func() { // counted before anybody sees that the node is up
		<-p.up
		w.welcome(p)
	})
	close(p.up)
	<-p.dead
	if err := node.Close(); err != nil { // its disk and network are not the node's any more
		w.note("%s, dead, said: %v", p.member.id, err)
	}
}

// fatal is what a process says that cannot go on. It ends, and the process that watches
// over it starts it again after a second.
func (w *world) fatal(p *process, err error) {
	if errors.Is(err, fsm.ErrDiverged) || errors.Is(err, fsm.ErrDamaged) || errors.Is(err, cluster.ErrLogCorrupt) {
		w.violate("equal states", "%s: %v", p.member.id, err)
		w.stands(p.member, ill) // a start does not help
	}
	w.failed(p, err)
}

func (w *world) failed(p *process, err error) {
	if !w.end(p, keepUnsynced) {
		return // it was killed meanwhile
	}
	w.note("%s ended: %v", p.member.id, err)
	refused := errors.As(err, new(*cluster.RefusedError)) || errors.Is(err, fsm.ErrNodeConflict)
	w.mu.Lock()
	standing := p.member.standing
	if standing == joining && p.member.knows > 0 { // only members are sent entries
		standing = settled
	}
	p.member.gone = p.member.gone || refused && standing == leaving
	w.mu.Unlock()
	switch {
	case standing == foreign, standing == ill, refused && standing == leaving:
		return
	case !refused && standing == settled && !p.disk.Faults.Harmed() && !errors.Is(err, cluster.ErrDiskFull):
		w.violate("availability", "%s has a sound disk, and its process ended: %v", p.member.id, err)
	case refused && standing == invited:
		w.stands(p.member, joining)
		w.violate("membership", "%s was removed and joins with an empty disk, and was ended by the others: %v", p.member.id, err)
	case refused && standing == settled:
		w.violate("membership", "%s, a member with all its data, was ended by the others: %v", p.member.id, err)
	}
	w.counts.fault("process ended by itself", true)
	time.Sleep(time.Second)
	w.start(p.member)
}

// keepUnsynced: the process dies, the machine goes on.
const keepUnsynced = 100

// end is the death of a process: from now on nobody hears of it, and its disk
// stays as it is, but for what a power loss takes. It tells whether the process
// was alive.
func (w *world) end(p *process, unsynced int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p.isDead() {
		return false
	}
	close(p.dead)
	if p.hasOpened() {
		p.member.knows = max(p.member.knows, p.node.Machine().Applied())
		w.unanswered += p.node.UnansweredKeys()
	}
	if broken := p.disk.MissedSync(); broken != "" && !p.disk.Faults.Harmed() {
		w.violations = append(w.violations, violation{"syncs", p.member.id + " " + broken})
	}
	p.host.Kill()
	p.watched.End()
	p.member.disk = p.disk.Crash(unsynced, p.member.random)
	p.disk.Log.KeepIn(disk.NewArchive())
	p.disk.Faults.Heal() // for what is left of it to end
	return true
}

func (p *process) isDead() bool {
	select {
	case <-p.dead:
		return true
	default:
		return false
	}
}

func (p *process) hasOpened() bool {
	select {
	case <-p.up:
		return true
	default:
		return false
	}
}

// isUp: its node is open and it is not dead.
func (p *process) isUp() bool { return p.hasOpened() && !p.isDead() }

// alive are the processes that are up, in the order of their members.
func (w *world) alive() []*process {
	w.mu.Lock()
	defer w.mu.Unlock()
	var alive []*process
	for _, m := range w.members {
		if m.process != nil && m.process.isUp() && !m.process.draining.Load() {
			alive = append(alive, m.process)
		}
	}
	return alive
}

// up is the process of a member, nil if none is up.
func (w *world) up(m *member) *process {
	w.mu.Lock()
	defer w.mu.Unlock()
	if m.process != nil && m.process.isUp() && !m.process.draining.Load() {
		return m.process
	}
	return nil
}

// down are the members that should run and do not.
func (w *world) down() []*member {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.members), func(m *member) bool {
		return m.gone || m.process != nil && !m.process.isDead()
	})
}

// leaders are the processes that lead and serve.
func (w *world) leaders() []*process {
	return slices.DeleteFunc(w.alive(), func(p *process) bool {
		_, leading := p.node.Age()
		return !leading
	})
}

// leader is the one process that leads, or nil.
func (w *world) leader() *process {
	if leaders := w.leaders(); len(leaders) == 1 {
		return leaders[0]
	}
	return nil
}

// await polls until it is so; false: not in time, or the run ends.
func await(within time.Duration, so func() bool) bool {
	return awaitEach(5*time.Millisecond, within, so)
}

func awaitEach(pause, within time.Duration, so func() bool) bool {
	for deadline := time.Now().Add(within); ; time.Sleep(pause) {
		if so() {
			return true
		}
		if time.Now().After(deadline) {
			return false
		}
	}
}

// heal makes everything sound: links, disks, and who is down is started.
func (w *world) heal() {
	w.net.HealAll()
	w.mu.Lock()
	for _, m := range w.members {
		m.disk.Heal()
	}
	w.mu.Unlock()
	for _, m := range w.down() {
		w.start(m)
	}
}

// close ends all processes and waits until they are taken down.
func (w *world) close() {
	w.mu.Lock()
	for _, m := range w.members {
		m.gone = true
	}
	w.mu.Unlock()
	for _, m := range w.members {
		w.end(m.process, keepUnsynced)
	}
	w.takenDown.Wait()

	if v := w.inside.Load(); v != nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.violations = slices.Insert(w.violations, 0, *v)
	}
}
