package sim

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// Load hides faults: the next write wakes a reader that would wait forever, and a new leader's log
// soon overtakes all others. In a lull the clients pause, so logs and snapshots end close together.

// inLull returns a fault that hits a cluster without load. Afterwards all nodes must answer reads
// before anybody writes.
func inLull(f *fault) *fault {
	return &fault{
		name:  f.name + ", without load",
		alone: true,
		run: func(n *nemesis, name string) {
			n.w.lull.Store(true)
			defer n.w.lull.Store(false)
			time.Sleep(100 * time.Millisecond) // for requests in flight
			f.run(n, name)
			for _, m := range n.w.running() {
				n.judgeRead(m)
			}
		},
	}
}

// judgeRead: with no fault left, a member comes to vote and to answer linearizable reads.
func (n *nemesis) judgeRead(m *member) {
	var op oracle.Op
	if !awaitEach(50*time.Millisecond, levelWithin, func() bool {
		if p, role := n.w.up(m), n.roleOf(m); p != nil && role != "" && role != "nonvoter" {
			op, _ = n.w.ask(p, oracle.Op{
				Client: n.w.plan.clients + 6,
				Kind:   oracle.Get,
				Key:    "nothing",
				Level:  oracle.LevelLinearizable,
			}, "", time.Second)
		}
		return op.Code == "link_not_found"
	}) {
		n.w.violate("liveness", "nothing is wrong any more, and %s answers no read within %s: %q; %s", m.id, levelWithin, op.Code, n.w.indexes())
	}
}

// burst sends some writes through a node in quick succession, and does not wait for the answers.
func (n *nemesis) burst(p *process, writes int) {
	for range writes {
		op := oracle.Op{
			Client: n.w.plan.clients + 1,
			Kind:   oracle.Create,
			URL:    fmt.Sprint("https://burst.example/", n.w.history.Tick()),
		}
		n.w.probes.Go(func() { n.w.ask(p, op, "", heartbeat) })
		time.Sleep(n.between(0, 2*time.Millisecond))
	}
}

var (
	// split: the leader goes on writing in a minority, and some of its goroutines may pause. The
	// majority goes on too. Then one thing after the other is mended, in any order.
	split = &fault{
		name:  "a split that heals in steps",
		alone: true,
		run: func(n *nemesis, name string) {
			old, _ := n.healthy(n.w.leader)
			if old == nil {
				return
			}
			rest := slices.DeleteFunc(n.w.alive(), func(p *process) bool { return p == old })
			n.random.Shuffle(len(rest), func(i, j int) { rest[i], rest[j] = rest[j], rest[i] })
			with := max(len(rest)/2-1, 0)
			minority, majority := append(rest[:with:with], old), rest[with:]
			n.w.note("%s: %s and %d more are cut off", name, old.member.id, with)
			n.links(minority, majority, n.w.net.CutBoth)
			var repairs []func()
			for _, p := range minority {
				repairs = append(repairs, func() { n.reconnect(p, majority) })
			}
			n.burst(old, n.random.IntN(3))
			if n.random.IntN(4) > 0 {
				open := old.reading.shut(3, heartbeat/2, n.random.Uint64())
				repairs = append(repairs, func() {
					n.w.note("the goroutines of %s go on", old.member.id)
					n.w.counts.fault("a goroutine pauses while its node is deposed", open())
				})
			}
			n.burst(old, 1+n.random.IntN(6))
			n.goOn(majority)
			for _, i := range n.random.Perm(len(repairs)) {
				repairs[i]()
				time.Sleep(n.between(0, 300*time.Millisecond))
			}
		},
	}
	// stuckState: a node applies nothing, as when its store waits for a flush. Its log and its
	// network work. An admin may try to move the leadership.
	stuckState = &fault{
		name:  "writes of the state hang",
		alone: true,
		run: func(n *nemesis, name string) {
			p, _ := n.healthy(n.leader)
			if p != nil && n.random.IntN(4) == 0 {
				p = n.follower()
			}
			if p == nil {
				return
			}
			d := n.between(3*time.Second, 9*time.Second)
			n.w.note("%s: %s, for %s", name, p.member.id, d)
			open := p.applying.shut(1, d, 0)
			n.burst(p, 1+n.random.IntN(12))
			if n.random.IntN(4) > 0 {
				n.running.Go(func() { transfer.run(n, transfer.name) })
			}
			time.Sleep(d)
			held := open()
			n.running.Wait()
			n.struck = held
		},
	}
	// handOver: in a healthy cluster, the node that an acknowledged transfer names is the next leader.
	handOver = &fault{
		name:  "transfer to a healthy node",
		alone: true,
		run: func(n *nemesis, _ string) {
			p, _ := n.healthy(n.follower)
			if p == nil {
				return
			}
			if n.struck = n.transferTo(p.member); n.struck && !await(leaderWithin, func() bool {
				return n.w.leader() == p
			}) {
				n.w.violate("membership", "leadership was transferred to %s, which does not lead within %s", p.member.id, leaderWithin)
			}
		},
	}
	// handOverInVain: an admin insists on a node that is cut off. That must do no harm.
	handOverInVain = &fault{
		name:  "transfer to a node that is away",
		alone: true,
		run: func(n *nemesis, name string) {
			p, _ := n.healthy(n.follower)
			if p == nil {
				return
			}
			n.w.note("%s: %s", name, p.member.id)
			n.links([]*process{p}, n.w.alive(), n.w.net.CutBoth)
			defer n.w.net.HealAll()
			time.Sleep(n.between(0, time.Second))
			if n.transferTo(p.member) {
				n.w.violate("membership", "leadership was transferred to %s, which is cut off", p.member.id)
			}
			if why := n.w.write(resumesWithin); why != "" {
				n.w.violate("liveness", "a transfer to %s has failed, and no write within %s: %s", p.member.id, resumesWithin, why)
			}
		},
	}
)

// goOn lets a majority elect a leader. Then it may write, take snapshots, and change its leader.
func (n *nemesis) goOn(majority []*process) {
	if !await(backWithin, func() bool { return slices.Contains(majority, n.w.leader()) }) {
		n.w.violate("liveness", "a healthy majority has no leader within %s", backWithin)
		return
	}
	if n.random.IntN(4) == 0 {
		n.w.books.guess(n.w, majority[0])
	} else {
		n.burst(majority[0], n.random.IntN(3))
	}
	time.Sleep(n.between(0, 200*time.Millisecond))
	share := []int{0, 0, 1, 2, 2}[n.random.IntN(5)] // none, some or all
	for _, p := range n.w.alive() {
		if n.random.IntN(2) < share {
			n.w.note("a snapshot: %s: %v", p.member.id, p.node.Snapshot())
		}
	}
	if n.random.IntN(2) == 0 {
		a := n.w.send(majority[0], wire.Request{
			Method:  http.MethodPost,
			Path:    "/v1/cluster/transfer",
			Timeout: patience,
		})
		n.w.note("transfer within the majority: %d %s", a.Status, a.Code())
	}
}

// reconnect heals the links of a node to others. What was under way on them may be lost.
func (n *nemesis) reconnect(p *process, others []*process) {
	reset := n.random.IntN(2) == 0
	if reset {
		n.w.net.KillConns(p.member.id)
	}
	n.w.note("%s is back, with new connections: %t", p.member.id, reset)
	n.links([]*process{p}, others, n.w.net.HealBoth)
}
