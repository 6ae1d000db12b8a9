package sim

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// Real nodes are milliseconds apart, and often fail only halfway. Then an admin decides by the status (P13).

// settledAfter is how long a cluster may take to notice a half failure, and to replace a sick leader.
const settledAfter = 14 * time.Second

var (
	// apart gives each link a delay of its own until the end, so that rounds overlap.
	apart = &fault{name: "nodes move apart", run: func(n *nemesis, name string) {
		least := n.between(2*time.Millisecond, 15*time.Millisecond)
		n.w.note("%s: by %s or more", name, least)
		n.links(n.w.alive(), n.w.alive(), func(a, b string) { n.w.net.Delay(a, b, n.between(least, 2*least)) })
	}}
	// crawlingDisk is too slow in every write, because the status judges a disk by its latest ones.
	crawlingDisk = halfway("a disk takes seconds", func(n *nemesis, p *process, _ []*process) {
		p.disk.Faults.Throttle(1100*time.Millisecond, n.between(1200*time.Millisecond, 1600*time.Millisecond))
		n.struck = true
	})
	oneWayCut = halfway("a cut in one direction", func(n *nemesis, p *process, others []*process) {
		n.links([]*process{p}, others, n.w.net.Cut)
	})
	closedPort = halfway("a firewall closes a port", func(n *nemesis, p *process, others []*process) {
		n.links(others, []*process{p}, n.w.net.ClosePort)
	})
	farAway = halfway("a node is far away", func(n *nemesis, p *process, others []*process) {
		d := n.between(5*time.Millisecond, 50*time.Millisecond)
		n.links([]*process{p}, others, func(a, b string) { n.w.net.Delay(a, b, d) })
	})
)

// A throttled volume takes 300 to 400 ms for a sync, and the default heartbeat timeout is 900 ms.
const (
	throttledLeast = heartbeat * 3 / 9
	throttledMost  = heartbeat * 4 / 9
)

// throttledDisks makes all disks slow at once. Then the leader fails, and the others must replace it while their disks
// are still slow (P9).
var throttledDisks = &fault{
	name:  "all disks are slow, and the leader fails",
	alone: true,
	run: func(n *nemesis, name string) {
		if !n.whole() {
			return
		}

		n.w.note("%s: syncs take %s to %s", name, throttledLeast, throttledMost)
		for _, p := range n.w.alive() {
			p.disk.Faults.Throttle(throttledLeast, throttledMost)
		}
		time.Sleep(n.between(0, 3*time.Second))

		old := n.leader()
		if n.random.IntN(2) == 0 {
			n.killNow(name, keepUnsynced, old.member)
		} else {
			n.w.note("%s: %s freezes", name, old.member.id)
			n.links([]*process{old}, n.w.alive(), n.w.net.CutBoth)
		}
		n.w.judgeSuccession(old)

		n.w.heal()
		n.whole()
	},
}

// judgeSuccession expects another leader than old, and then a write. It leaves time for several split
// votes, each of which doubles the next election timeout.
func (w *world) judgeSuccession(old *process) {
	began, term := w.now(), old.disk.Log.Term()
	succeeded := func() bool {
		return slices.ContainsFunc(w.leaders(), func(p *process) bool { return p != old })
	}

	if !await(levelWithin, succeeded) {
		w.violate("liveness", "all disks are slow, and %s has no successor after %s and %d terms",
			old.member.id, levelWithin, w.office().term-term)
		return
	}
	w.note("%s has a successor after %s and %d terms", old.member.id, w.now()-began, w.office().term-term)

	if why := w.write(levelWithin); why != "" {
		w.violate("liveness", "all disks are slow, and no write within %s of the election: %s", levelWithin, why)
	}
}

// halfway returns a fault that hits one node of a healthy cluster, or its links to one or all others. Then an admin
// trusts the status.
func halfway(name string, strike func(n *nemesis, p *process, others []*process)) *fault {
	return &fault{
		name:  name,
		alone: true,
		run: func(n *nemesis, name string) {
			p, _ := n.healthy(n.either)
			if p == nil {
				return
			}
			if !awaitEach(time.Second/2, settledAfter, func() bool {
				return len(n.w.calledHealthy(p)) == len(n.w.running())
			}) {
				n.w.violate("status", "nothing is wrong, and %s does not call all nodes healthy", p.member.id)
			}
			others := slices.DeleteFunc(n.w.alive(), func(q *process) bool { return q == p })
			if n.random.IntN(2) == 0 {
				others = others[n.random.IntN(len(others)):][:1]
			}
			n.w.note("%s: %s, towards %d nodes from %s on", name, p.member.id, len(others), others[0].member.id)
			strike(n, p, others)
			time.Sleep(settledAfter)
			n.trustStatus()
			p.disk.Faults.Heal()
			n.w.net.HealAll()
		},
	}
}

// trustStatus: each node that a status calls healthy accepts a write, and as many of them may die as the status allows.
func (n *nemesis) trustStatus() {
	w, asked := n.w, n.anyone()
	healthy := w.calledHealthy(asked)
	for _, p := range healthy {
		op := oracle.Op{
			Client: w.plan.clients + 1,
			Kind:   oracle.Create,
			URL:    fmt.Sprint("https://healthy.example/", w.history.Tick()),
		}
		if op, _ = w.ask(p, op, "", patience); op.Outcome != oracle.OK {
			w.violate("status", "%s calls %s healthy, which accepts no write: %q", asked.member.id, p.member.id, op.Code)
		}
	}
	n.random.Shuffle(len(healthy), func(i, j int) { healthy[i], healthy[j] = healthy[j], healthy[i] })
	spare := healthy[:max(len(healthy)-(len(w.running())/2+1), 0)]
	for _, p := range spare {
		w.note("%s says that %s can be lost", asked.member.id, p.member.id)
		w.end(p, keepUnsynced)
		defer w.start(p.member)
	}
	if why := w.write(backWithin); why != "" {
		w.violate("status", "one node has failed halfway, %d more could be lost, and no write within %s: %s", len(spare), backWithin, why)
	}
}

// calledHealthy returns the nodes that the status of p calls healthy.
func (w *world) calledHealthy(p *process) []*process {
	type node struct {
		ID      string
		Healthy bool
	}
	var status struct{ Nodes []node }
	a := w.send(p, wire.Request{Method: http.MethodGet, Path: "/v1/cluster?consistency=local", Timeout: patience})
	if !a.Heard || a.Status != http.StatusOK || a.Decode(&status) != nil {
		return nil
	}
	return slices.DeleteFunc(w.alive(), func(q *process) bool {
		return !slices.Contains(status.Nodes, node{q.member.id, true})
	})
}
