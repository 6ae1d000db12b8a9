package mistakes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// world is the machines, their supervisors and their clients.
type world struct {
	began      time.Time
	schedule   hclog.Logger
	net        *memnet.Net
	wrongNames sync.Map    // address -> the address to which it leads instead
	lull       atomic.Bool // the clients pause
	tasks      sync.WaitGroup

	mu       sync.Mutex
	machines []*machine
	together map[[2]*process]time.Time // since when, see watch
	books    *books
	names    int  // see newName
	excused  bool // see excuse
	result   Result
}

// process is a node's process, from its start to its death.
type process struct {
	machine *machine
	port    port
	started time.Time
	alive   context.Context
	kill    context.CancelFunc

	// Guarded by world.mu.
	node  *cluster.Node // nil until it is open, and once it is being stopped
	past  []sample      // see watch
	leads bool          // when watch last looked
}

func (w *world) locked(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

// note adds a line to the trace.
func (w *world) note(format string, args ...any) { w.locked(func() { w.noteLocked(format, args...) }) }

func (w *world) noteLocked(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	w.result.Trace = append(w.result.Trace, fmt.Sprintf("%9.3fs  %s", time.Since(w.began).Seconds(), text))
	w.schedule.Info(text) // the trace is lost if the run panics or hangs
}

// stands sets what the cluster owes the machines from now on.
func (w *world) stands(as standing, machines ...*machine) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, m := range machines {
		m.standing, m.since = as, time.Now()
	}
}

// start starts the machines that do not run, under their supervisors.
func (w *world) start(machines ...*machine) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, m := range machines {
		if m.process == nil {
			w.noteLocked("%s starts at %s, %s", m, m.addr(), m.standing)
			m.ends, m.reported = 0, false
			w.spawn(m)
		}
	}
}

// newProcess gives a machine a new process, and returns it with its settings. The caller holds mu.
func (w *world) newProcess(m *machine) (*process, cluster.Config) {
	p := &process{machine: m, port: w.portOf(m), started: time.Now()}
	p.alive, p.kill = context.WithCancel(context.Background())
	m.process = p

	cfg := m.disk.mount(m.cfg)
	cfg.Network = p.port
	return p, cfg
}

// spawn starts a node. The caller holds mu.
func (w *world) spawn(m *machine) {
	p, cfg := w.newProcess(m)
	m.disk.starts++
	m.leased += lostBuffer // it may lead too briefly for watch to see
	hasClient := m.standing != apart
	cfg.Fatal = func(err error) { go w.failed(p, err) }
	w.tasks.Go(func() {
		node, err := cluster.Open(cfg)
		if err != nil {
			w.failed(p, fmt.Errorf("start: %w", err))
			return
		}
		defer node.Close() // its disk and its port are no longer the machine's
		w.locked(func() { p.node = node })
		if hasClient {
			w.use(p, node)
		}
		<-p.alive.Done()
	})
}

// failed ends a process that cannot go on. Its supervisor starts the next one, each time a little later.
func (w *world) failed(p *process, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	m := p.machine
	if p.alive.Err() != nil {
		return
	}
	w.end(p)
	w.noteLocked("%s ends: %v", m, err)
	if m.standing == sound || m.standing == apart {
		w.violateLocked("sound members", "%s has all its data, and ends: %v", m, err)
	}
	m.ends++
	if errors.As(err, new(*cluster.RefusedError)) {
		w.report(m)
	} else {
		w.restartLater(m)
	}
}

// report does what 'kgs serve' does before it exits with a refusal. That is a process of its
// own here, so it must do with what a crash leaves on the disk. The caller holds mu.
func (w *world) report(m *machine) {
	p, cfg := w.newProcess(m)
	w.tasks.Go(func() {
		err := cluster.SendFloors(p.alive, cfg)

		w.mu.Lock()
		defer w.mu.Unlock()
		if p.alive.Err() != nil {
			return
		}
		if err != nil {
			w.noteLocked("%s warns: %v", m, err)
		}
		m.reported = err == nil
		w.end(p)
		w.restartLater(m)
	})
}

// restartLater starts the next process after a pause, unless the admin intervenes. The caller holds mu.
func (w *world) restartLater(m *machine) {
	p := m.process
	time.AfterFunc(time.Duration(min(m.ends, 4))*time.Second, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if m.process == p {
			w.spawn(m)
		}
	})
}

// end is the death of a process: nothing that it does later reaches the disk or the network. The caller holds mu.
func (w *world) end(p *process) {
	if p.alive.Err() != nil {
		return
	}
	m := p.machine
	if p.node != nil {
		m.disk.applied = p.node.Machine().Applied()
	}
	p.port.Kill()
	m.disk = m.disk.copy()
	p.kill()
}

// kill stops the supervisors of the machines, and kills their processes.
func (w *world) kill(machines ...*machine) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, m := range machines {
		if m.process != nil {
			w.noteLocked("%s is down", m)
			w.end(m.process)
			m.process = nil
		}
	}
}

// shutDown is kill after a graceful stop.
func (w *world) shutDown(m *machine) {
	var node *cluster.Node
	w.locked(func() {
		if node = m.node(); node != nil {
			m.disk.applied, m.process.node = node.Machine().Applied(), nil
		}
	})
	if node != nil {
		if err := node.Close(); err != nil {
			w.note("%s stops: %v", m, err)
		}
	}
	w.kill(m)
}

// node is the node that runs on the machine, or nil. The caller holds mu.
func (m *machine) node() *cluster.Node {
	if m.process == nil || m.process.alive.Err() != nil {
		return nil
	}
	return m.process.node
}

func (w *world) nodeOf(m *machine) *cluster.Node {
	w.mu.Lock()
	defer w.mu.Unlock()
	return m.node()
}

// those returns the machines for which it is so. It holds mu meanwhile.
func (w *world) those(machines []*machine, so func(*machine) bool) []*machine {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(machines), func(m *machine) bool { return !so(m) })
}

func runsIntact(m *machine) bool  { return m.standing == sound && m.process != nil && !m.cut }
func hasEnded(m *machine) bool    { return m.ends > 0 }
func hasReported(m *machine) bool { return m.reported }

// cutOff cuts or heals all links of a machine.
func (w *world) cutOff(m *machine, cut bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	m.cut = cut
	for _, other := range w.machines {
		if other != m && (cut || other.cut) {
			w.net.CutBoth(m.name, other.name)
		} else {
			w.net.HealBoth(m.name, other.name)
		}
	}
}

func without(machines []*machine, these ...*machine) []*machine {
	return slices.DeleteFunc(slices.Clone(machines), func(m *machine) bool { return slices.Contains(these, m) })
}

func isReady(node *cluster.Node) bool {
	return node != nil && !slices.ContainsFunc(node.Ready(), func(c cluster.Check) bool { return !c.OK })
}

const poll = 100 * time.Millisecond

// await polls until it is so, and returns false if that takes too long.
func await(within time.Duration, so func() bool) bool { return awaitEach(poll, within, so) }

func awaitEach(pause, within time.Duration, so func() bool) bool {
	for deadline := time.Now().Add(within); !so(); time.Sleep(pause) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}
