package sim

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// fault is one thing that a nemesis does. It is over when run returns.
type fault struct {
	name  string
	joins bool // changes the membership: never overlaps
	alone bool // nor does this
	run   func(n *nemesis, name string)
}

// The end of processes.
var (
	killLeader = &fault{name: "kill -9 of the leader", run: func(n *nemesis, name string) {
		if p := n.leader(); p != nil {
			later := n.between(20*time.Millisecond, time.Second)
			if n.random.IntN(2) == 0 {
				n.lastWords(p)
			}
			n.kill(name, keepUnsynced, later, p)
		}
	}}
	killFollower = &fault{name: "kill -9 of a follower", run: func(n *nemesis, name string) {
		if p := n.follower(); p != nil {
			n.kill(name, keepUnsynced, n.between(50*time.Millisecond, 3*time.Second), p)
		}
	}}
	killMajority = &fault{name: "kill -9 of a majority", run: func(n *nemesis, name string) {
		alive := n.w.alive()
		n.random.Shuffle(len(alive), func(i, j int) { alive[i], alive[j] = alive[j], alive[i] })
		n.kill(name, keepUnsynced, n.between(50*time.Millisecond, 2*time.Second), alive[:min(len(alive), (len(alive)+2)/2)]...)
	}}
	killAll = &fault{name: "kill -9 of all", run: func(n *nemesis, name string) {
		n.kill(name, keepUnsynced, n.between(50*time.Millisecond, time.Second), n.w.alive()...)
	}}
	powerLoss = &fault{name: "power loss of a node", run: func(n *nemesis, name string) {
		if p := n.either(); p != nil {
			n.kill(name, n.random.IntN(3)*40, n.between(100*time.Millisecond, 2*time.Second), p)
		}
	}}
	powerLossAll = &fault{name: "power loss of all", run: func(n *nemesis, name string) {
		n.kill(name, n.random.IntN(3)*40, n.between(100*time.Millisecond, time.Second), n.w.alive()...)
	}}
	stopLeader = &fault{name: "SIGTERM of the leader", run: func(n *nemesis, name string) {
		if p := n.leader(); p != nil {
			n.stop(name, p)
		}
	}}
	rollingRestart = &fault{name: "rolling restart", run: func(n *nemesis, name string) {
		for _, p := range n.w.alive() {
			if !n.stop(name, p) || !n.settle() {
				return
			}
		}
	}}
)

// stop is what kgs serve does at SIGTERM, and a start soon after.
func (n *nemesis) stop(name string, p *process) bool {
	n.w.note("%s: %s", name, p.member.id)
	p.draining.Store(true)
	await(patience+slack, func() bool { return p.running.Load() == 0 })
	p.serving.stop()
	if err := p.node.Close(); err != nil {
		n.w.note("%s: %s said: %v", name, p.member.id, err)
	}
	ended := n.w.end(p, keepUnsynced)
	p.stopped.Store(ended)
	n.struck = n.struck || ended
	time.Sleep(n.between(10*time.Millisecond, time.Second))
	n.w.start(p.member)
	return ended
}

// The network.
var (
	isolateLeader = &fault{name: "the leader cut off", run: func(n *nemesis, name string) {
		if p := n.leader(); p != nil {
			n.cut(name, n.between(300*time.Millisecond, 6*time.Second), p, true, true)
		}
	}}
	isolateFollower = &fault{name: "a follower cut off", run: func(n *nemesis, name string) {
		if p := n.follower(); p != nil {
			n.cut(name, n.between(300*time.Millisecond, 6*time.Second), p, true, true)
		}
	}}
	deafLeader = &fault{name: "the leader hears nobody", run: func(n *nemesis, name string) {
		if p := n.leader(); p != nil {
			n.cut(name, n.between(300*time.Millisecond, 5*time.Second), p, false, true)
		}
	}}
	muteLeader = &fault{name: "nobody hears the leader", run: func(n *nemesis, name string) {
		if p := n.leader(); p != nil {
			n.cut(name, n.between(300*time.Millisecond, 5*time.Second), p, true, false)
		}
	}}
	bridge = &fault{name: "two halves with one bridge", run: func(n *nemesis, name string) {
		alive := n.w.alive()
		if len(alive) < 3 {
			return
		}
		n.random.Shuffle(len(alive), func(i, j int) { alive[i], alive[j] = alive[j], alive[i] })
		left, right := alive[1:1+len(alive)/2], alive[1+len(alive)/2:]
		n.during(name, "the bridge is "+alive[0].member.id, n.between(500*time.Millisecond, 5*time.Second),
			func() { n.links(left, right, n.w.net.CutBoth) }, func() { n.links(left, right, n.w.net.HealBoth) })
	}}
	halves = &fault{name: "two halves", run: func(n *nemesis, name string) {
		alive := n.w.alive()
		n.random.Shuffle(len(alive), func(i, j int) { alive[i], alive[j] = alive[j], alive[i] })
		left, right := alive[:len(alive)/2], alive[len(alive)/2:]
		n.during(name, fmt.Sprint(len(left), " and ", len(right)), n.between(500*time.Millisecond, 6*time.Second),
			func() { n.links(left, right, n.w.net.CutBoth) }, func() { n.links(left, right, n.w.net.HealBoth) })
	}}
	flapping = &fault{name: "the leader's links flap", run: func(n *nemesis, name string) {
		p := n.leader()
		if p == nil {
			return
		}
		for range 3 + n.random.IntN(8) {
			n.cut(name, n.between(50*time.Millisecond, 500*time.Millisecond), p, n.random.IntN(2) == 0, true)
			time.Sleep(n.between(20*time.Millisecond, 300*time.Millisecond))
		}
	}}
	slowLinks = &fault{name: "slow links", run: func(n *nemesis, name string) {
		d := n.between(5*time.Millisecond, 120*time.Millisecond)
		set := func(d time.Duration) func() {
			return func() { n.links(n.w.alive(), n.w.alive(), func(a, b string) { n.w.net.Delay(a, b, d) }) }
		}
		n.during(name, d.String(), n.between(time.Second, 5*time.Second), set(d), set(0))
	}}
	poorLinks = &fault{name: "narrow links that lose packets", run: func(n *nemesis, name string) {
		rate, loss, alive := n.narrow(), []float64{0, 0.01, 0.05}[n.random.IntN(3)], n.w.alive()
		set := func(rate int, loss float64) func() {
			return func() {
				n.links(alive, alive, func(a, b string) {
					n.w.net.Limit(a, b, rate)
					n.w.net.Lose(a, b, loss)
				})
			}
		}
		n.during(name, fmt.Sprint(rate, " bytes/s, loss ", loss), n.between(time.Second, 5*time.Second), set(rate, loss), set(0, 0))
	}}
	resets = &fault{name: "connections reset", run: func(n *nemesis, name string) {
		if p := n.either(); p != nil {
			n.w.note("%s: all of %s", name, p.member.id)
			n.w.net.KillConns(p.member.id)
			n.struck = true
		}
	}}
)

// cut separates a node from all others: out loses what it says, in what the
// others say to it.
func (n *nemesis) cut(name string, d time.Duration, p *process, out, in bool) {
	id, others := p.member.id, n.others(p)
	each := func(do func(from, to string)) func() {
		return func() {
			for _, other := range others {
				n.struck = true
				if out {
					do(id, other)
				}
				if in {
					do(other, id)
				}
			}
		}
	}
	n.during(name, id, d, each(n.w.net.Cut), each(n.w.net.Heal))
}

func (n *nemesis) links(left, right []*process, do func(a, b string)) {
	for _, a := range left {
		for _, b := range right {
			if a != b {
				n.struck = true
				do(a.member.id, b.member.id)
			}
		}
	}
}

// Disks.
var (
	hungDisk = &fault{name: "a disk hangs", run: func(n *nemesis, name string) {
		if p := n.either(); p != nil {
			n.spoil(name, "", n.between(200*time.Millisecond, 9*time.Second), p, p.disk.Faults.Stall)
		}
	}}
	slowDisk = &fault{name: "a slow disk", run: func(n *nemesis, name string) {
		if p := n.either(); p != nil {
			slow := n.between(5*time.Millisecond, 150*time.Millisecond)
			n.spoil(name, fmt.Sprint(" by ", slow), n.between(time.Second, 5*time.Second), p,
				func() { p.disk.Faults.SlowSyncs(slow) })
		}
	}}
	failingDisk = &fault{name: "writes of the log fail", run: func(n *nemesis, name string) {
		if p := n.either(); p != nil {
			chance := []float64{0.02, 0.2, 1}[n.random.IntN(3)]
			n.spoil(name, fmt.Sprint(", ", chance), n.between(200*time.Millisecond, 4*time.Second), p,
				func() { p.disk.Faults.FailLog(chance) })
		}
	}}
	brokenDisk = &fault{name: "writes of the state fail", run: func(n *nemesis, name string) {
		if p := n.either(); p != nil {
			n.spoil(name, "", n.between(time.Second, 3*time.Second), p, func() {
				p.disk.Faults.FailState()
				p.node.Snapshot() // which flushes the state; else nothing is written for long
			})
		}
	}}
	// frozen is as near as one clock for all comes to a process that does not
	// run: nothing goes in or out, and what it would write waits.
	frozen = &fault{name: "the leader freezes with writes queued", run: func(n *nemesis, name string) {
		if p := n.leader(); p != nil {
			p.disk.Faults.Stall()
			time.Sleep(n.between(0, 100*time.Millisecond))
			n.cut(name, n.between(300*time.Millisecond, 4*time.Second), p, true, true)
			time.Sleep(n.between(0, 300*time.Millisecond))
			p.disk.Faults.Heal()
		}
	}}
	snapshotNow = &fault{name: "a snapshot", run: func(n *nemesis, name string) {
		if p := n.either(); p != nil {
			err := p.node.Snapshot()
			n.w.note("%s: %s: %v", name, p.member.id, err)
			n.struck = err == nil
		}
	}}
	// compaction does not wait for the members, so the next faults strike while they erase.
	compaction = &fault{name: "a compaction", run: func(n *nemesis, name string) {
		if p := n.either(); p != nil {
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			defer cancel()

			err := harness.StartCompaction(ctx, p.node)
			n.w.note("%s: %s: %v", name, p.member.id, err)
			n.struck = err == nil
		}
	}}
	clockJump = &fault{name: "a clock jumps", run: func(n *nemesis, name string) {
		if p := n.either(); p != nil {
			to := n.between(-time.Hour, time.Hour)
			n.w.note("%s: %s is off by %s", name, p.member.id, to)
			p.member.clock.Store(int64(to))
			n.struck = true
		}
	}}
	// wrongClock leaves all other clocks right, so that nothing comes of it.
	wrongClock = &fault{name: "one clock is far off", run: func(n *nemesis, name string) {
		p := n.either()
		if p == nil {
			return
		}
		const year = 365 * 24 * time.Hour
		some := n.between(10*time.Minute, 24*time.Hour) // never the same: a node that is down is remembered with its clock
		to := []time.Duration{year + some, some - year, some, 0}[n.random.IntN(4)]
		n.w.note("%s: %s by %s", name, p.member.id, to)
		for _, m := range n.w.running() {
			m.clock.Store(0)
		}
		p.member.clock.Store(int64(to))
		n.struck = to != 0
	}}
	setClock = &fault{name: "the replicated clock is set", run: func(n *nemesis, name string) {
		if p := n.anyone(); p != nil {
			body := fmt.Sprintf(`{"time":%q}`, n.w.today().Format(time.RFC3339))
			a := n.w.send(p, wire.Request{
				Method:  http.MethodPut,
				Path:    "/v1/cluster/clock",
				Body:    body,
				Timeout: patience,
			})
			n.w.note("%s, through %s: %d %s", name, p.member.id, a.Status, a.Body)
			n.struck = a.Status/100 == 2
		}
	}}
)

// Leadership and membership, through the API.
var (
	transfer = &fault{name: "transfer of leadership", run: func(n *nemesis, name string) {
		if p := n.anyone(); p != nil {
			before := n.w.office()
			a := n.w.send(p, wire.Request{Method: http.MethodPost, Path: "/v1/cluster/transfer", Timeout: patience})
			n.w.note("%s: %d %s", name, a.Status, a.Body)
			n.struck = a.Status/100 == 2
			if a.Status/100 == 2 && before.leader != nil && n.w.office() == before {
				n.w.violate("membership", "leadership was transferred, and %s leads on in term %d", before.leader.member.id, before.term)
			}
		}
	}}
	// transferTo names any member, whether it is well or not. The admin insists.
	transferTo = &fault{name: "transfer to a named node", run: func(n *nemesis, _ string) {
		members := n.w.running()
		n.struck = n.transferTo(members[n.random.IntN(len(members))])
	}}
	transferAndCut = &fault{name: "transfer raced with a cut", run: func(n *nemesis, name string) {
		p := n.leader()
		if p == nil {
			return
		}
		n.running.Go(func() {
			n.w.send(p, wire.Request{Method: http.MethodPost, Path: "/v1/cluster/transfer", Timeout: patience})
		})
		time.Sleep(n.between(0, 200*time.Millisecond))
		n.cut(name, n.between(100*time.Millisecond, 3*time.Second), p, true, n.random.IntN(2) == 0)
		n.running.Wait()
	}}
	addNode = &fault{
		name:  "a node joins",
		joins: true,
		run: func(n *nemesis, name string) {
			if n.voters() > 5 {
				return
			}
			m := n.w.add(n.newID(), nil)
			n.w.note("%s: %s", name, m.id)
			n.w.start(m)
			time.Sleep(n.between(0, 4*time.Second))
			n.struck = n.roleOf(m) != ""
		},
	}
	removeNode = &fault{
		name:  "a node is removed",
		joins: true,
		run: func(n *nemesis, name string) {
			if n.voters() <= 3 {
				return
			}
			if victim, through := n.either(), n.anyone(); victim != nil && through != nil {
				n.remove(name, victim, through)
			}
		},
	}
	replaceNode = &fault{
		name:  "a node is replaced",
		joins: true,
		run: func(n *nemesis, name string) {
			m := n.w.add(n.newID(), nil)
			n.w.note("%s by %s", name, m.id)
			n.w.start(m)
			await(10*time.Second, func() bool { return n.voters() > n.w.plan.nodes })
			if victim, through := n.either(), n.anyone(); victim != nil && through != nil && victim.member != m {
				n.remove(name, victim, through)
			}
		},
	}
)

// transferTo asks up to three times for a member to lead, and reports whether that was acknowledged.
func (n *nemesis) transferTo(m *member) bool {
	for range 3 {
		if p := n.other(m); p != nil {
			a := n.w.send(p, wire.Request{
				Method:  http.MethodPost,
				Path:    "/v1/cluster/transfer",
				Body:    wire.Object("to", m.id),
				Timeout: patience,
			})
			n.w.note("transfer to %s: %d %s", m.id, a.Status, a.Code())
			if a.Status/100 == 2 {
				return true
			}
		}
	}
	return false
}

// voters is how many voters the cluster has, as far as one node knows.
func (n *nemesis) voters() int {
	p := n.anyone()
	if p == nil {
		return 0
	}
	a := n.w.send(p, wire.Request{Method: http.MethodGet, Path: "/v1/cluster?consistency=local", Timeout: time.Second})
	var status struct{ Nodes []struct{ Role string } }
	if !a.Heard || a.Status != http.StatusOK || a.Decode(&status) != nil {
		return 0
	}
	count := 0
	for _, node := range status.Nodes {
		if node.Role != "nonvoter" {
			count++
		}
	}
	return count
}

// remove takes a node out of the cluster. If it went, its process ends; if that was
// refused, it is a member like others.
func (n *nemesis) remove(name string, victim, through *process) {
	n.w.mu.Lock()
	before := victim.member.standing
	victim.member.standing = leaving
	n.w.mu.Unlock()
	n.w.note("%s: %s", name, victim.member.id)
	a := n.askRemoval(victim.member, through, patience)
	switch {
	case a.Status/100 == 2:
		n.struck = true
		await(5*time.Second, victim.isDead)
	case a.Code() == refused:
		n.w.stands(victim.member, before)
	}
}
