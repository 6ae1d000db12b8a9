package sim

import (
	"math/rand/v2"
	"reflect"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster"
)

// In virtual time, code takes no time. On a real machine, a goroutine may stand still for seconds
// while the rest of its process goes on. Gates do that where raft reads its log and applies entries.

// gate holds goroutines until it is opened. The zero value is open.
type gate struct {
	mu     sync.Mutex
	opened chan struct{}
	random *rand.Rand
	oneIn  int
	until  time.Time
	held   int
}

// shut makes the gate hold one in n of the goroutines that arrive within d. open lets them go on,
// and reports whether there were any.
func (g *gate) shut(n int, d time.Duration, seed uint64) (open func() bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.opened, g.random, g.oneIn, g.until, g.held = make(chan struct{}), rand.New(rand.NewPCG(seed, 13)), n, time.Now().Add(d), 0
	return func() bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		close(g.opened)
		g.until = time.Time{}
		return g.held > 0
	}
}

func (g *gate) pass() {
	g.mu.Lock()
	opened, holds := g.opened, time.Now().Before(g.until) && g.random.IntN(g.oneIn) == 0
	if holds {
		g.held++
	}
	g.mu.Unlock()
	if holds {
		<-opened
	}
}

// addGates puts the gates of a process into its node. Each batch of entries takes some time:
// else all nodes would apply an entry in the moment that they hear of it, the leader first.
func (p *process) addGates(cfg *cluster.Config, w *world) {
	setHook(cfg, "wrapFSM", func(inner raft.BatchingFSM) raft.BatchingFSM {
		return gatedMachine{slowRestorer{inner, w, p}, &p.applying, w.plan.applies}
	})
	setHook(cfg, "wrapSnapshots", func(inner raft.SnapshotStore) raft.SnapshotStore { return slowScans{inner, w} })
	setHook(cfg, "wrapLog", func(inner raft.LogStore) raft.LogStore { return gatedLog{inner, &p.reading} })
}

// setHook sets a field that is not exported, because it is only for tests.
func setHook(cfg *cluster.Config, name string, hook any) {
	field := reflect.ValueOf(cfg).Elem().FieldByName(name)
	reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().Set(reflect.ValueOf(hook))
}

type gatedMachine struct {
	raft.BatchingFSM
	gate *gate
	most time.Duration
}

func (m gatedMachine) ApplyBatch(logs []*raft.Log) []any {
	m.gate.pass()
	if m.most > 0 {
		time.Sleep(rand.N(m.most))
	}
	return m.BatchingFSM.ApplyBatch(logs)
}

type gatedLog struct {
	raft.LogStore
	gate *gate
}

func (l gatedLog) GetLog(index uint64, entry *raft.Log) error {
	l.gate.pass()
	return l.LogStore.GetLog(index, entry)
}
