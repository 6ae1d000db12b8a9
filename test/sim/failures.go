package sim

import (
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
)

// While faults overlap, almost any delay or election has an excuse. The faults in this file hit
// one node of a healthy cluster, so the judges can insist on the numbers of P7 and P9.

const (
	resumesWithin = 2 * time.Second        // writes, after the leader's host has vanished
	readyWithin   = 2 * time.Second        // a node that is back, however long it was away
	succeededIn   = 100 * time.Millisecond // median from the death of the leader's process to a client's next write
	reopensWithin = 100 * time.Millisecond // a leader that empties its buffers, as for a retirement, does not count as leading
	enoughSamples = 4                      // to judge what is promised only as a rule
)

var (
	// absence: a follower is away, and the others must not notice.
	absence = &fault{
		name:  "a follower is away for long",
		alone: true,
		run: func(n *nemesis, name string) {
			p, before := n.healthy(n.follower)
			if p == nil {
				return
			}
			if away := n.between(time.Second, 9*time.Second); n.random.IntN(2) == 0 {
				n.kill(name, n.random.IntN(3)*40, away, p)
			} else {
				n.cut(name, away, p, true, true)
			}
			n.w.judgeReturn(p.member)
			// Waiting hides no election, because a deposed leader never gets its term back.
			if !await(reopensWithin, func() bool { return n.w.office() == before }) {
				n.w.violate("availability", "only the follower %s was away, and the leader of term %d no longer leads; the term is %d",
					p.member.id, before.term, n.w.office().term)
			}
		},
	}
	// vanishing: the leader falls silent with its connections open. It may be sending entries or a
	// snapshot over a narrow link at that moment.
	vanishing = &fault{
		name:  "the leader's host vanishes",
		alone: true,
		run: func(n *nemesis, name string) {
			p, before := n.healthy(n.leader)
			if p == nil {
				return
			}
			if behind := n.follower(); behind != nil && n.random.IntN(2) == 0 {
				n.w.net.Limit(p.member.id, behind.member.id, n.narrow())
				n.kill(name+" while a follower catches up", keepUnsynced, n.between(time.Second, 6*time.Second), behind)
				time.Sleep(n.between(100*time.Millisecond, time.Second))
			}
			regained := p.regained()
			n.w.note("%s: %s", name, p.member.id)
			n.links([]*process{p}, n.w.alive(), n.w.net.CutBoth)
			if why := n.w.write(resumesWithin); why != "" {
				n.w.violate("liveness", "only the leader %s has vanished, and no write within %s: %s", p.member.id, resumesWithin, why)
			}
			for _, q := range n.w.alive() { // while the logs differ
				if n.random.IntN(3) == 0 {
					n.w.note("a snapshot: %s: %v", q.member.id, q.node.Snapshot())
				}
			}
			time.Sleep(n.between(0, 3*time.Second))
			n.w.net.HealAll()
			n.w.judgeReturn(p.member)
			if before.leader == p {
				n.w.gaveBack = append(n.w.gaveBack, await(time.Second, func() bool { return p.regained() > regained }))
			}
		},
	}
	// slowReturn: a follower catches up over a link that is a few times as fast as the log grows.
	slowReturn = &fault{
		name:  "a follower returns over a narrow link",
		alone: true,
		run: func(n *nemesis, name string) {
			p, before := n.healthy(n.follower)
			if p == nil || before.leader == nil {
				return
			}
			n.w.net.Limit(before.leader.member.id, p.member.id, 60_000)
			n.kill(name, keepUnsynced, n.between(2*time.Second, 5*time.Second), p)
			n.settle()
			n.w.net.HealAll()
		},
	}
	// crashLoop: no process of a node lives for long. Its log must not grow without bound meanwhile.
	crashLoop = &fault{
		name:  "a node crashes again and again",
		alone: true,
		run: func(n *nemesis, name string) {
			p, _ := n.healthy(n.either)
			if p == nil {
				return
			}
			var middle uint64
			for life := range 6 {
				if life == 3 {
					middle = n.w.newest()
				}
				n.kill(name, keepUnsynced, time.Millisecond, p)
				time.Sleep(n.between(time.Second, 2*time.Second))
				if p = n.w.up(p.member); p == nil {
					return // it has said why
				}
			}
			if index, _ := p.disk.NewestSnapshot(); index+n.w.plan.snapshotEach < middle {
				n.w.violate("bounded log", "the last snapshot of %s ends at %d, and the log reached %d three starts ago", p.member.id, index, middle)
			}
		},
	}
	// stuckLeader: the leader's disk hangs until another node has taken over.
	stuckLeader = &fault{
		name:  "the leader's disk hangs for good",
		alone: true,
		run: func(n *nemesis, name string) {
			p, _ := n.healthy(n.leader)
			if p == nil {
				return
			}
			n.spoil(name, "", 0, p, func() {
				p.disk.Faults.Stall()
				if why := n.w.write(backWithin); why != "" {
					n.w.violate("liveness", "only the disk of %s hangs, and no write within %s: %s", p.member.id, backWithin, why)
				}
			})
			n.w.judgeReturn(p.member)
		},
	}
)

// healthy waits until nothing is wrong, and chooses a node. It returns nil if there is none.
func (n *nemesis) healthy(choose func() *process) (*process, office) {
	if !n.whole() {
		return nil, office{}
	}

	await(reopensWithin, func() bool { return n.w.office().leader != nil })
	return choose(), n.w.office()
}

// narrow draws the bandwidth of a link, in bytes per second.
func (n *nemesis) narrow() int { return 30_000 << n.random.IntN(4) }

// regained is the number of keys that deposed leaders have returned.
func (p *process) regained() uint64 {
	row, _ := p.node.Machine().Keyspace("") // after an error: 0
	return row.GetRegained()
}

// judgeReturn: a node that is back soon has what the others had, and says that it is ready.
func (w *world) judgeReturn(m *member) {
	newest := w.newest()
	if !await(readyWithin, func() bool {
		p := w.up(m)
		return p != nil &&
			p.node.Machine().Applied() >= newest &&
			!slices.ContainsFunc(p.node.Ready(), func(c cluster.Check) bool { return !c.OK })
	}) {
		w.violate("liveness", "%s is back in a healthy cluster, and not ready within %s: %s", m.id, readyWithin, w.indexes())
	}
}

// judgeFailovers judges what a single change of the leader may miss by chance.
func (w *world) judgeFailovers() {
	if took := slices.Sorted(slices.Values(w.counts.recoveries)); len(took) >= enoughSamples {
		if median := took[len(took)/2]; median > float64(succeededIn.Milliseconds()) {
			w.conclude("liveness", "after %d single deaths of a leader, the median time to the next write is %.0f ms", len(took), median)
		}
	}
	if len(w.gaveBack) >= enoughSamples && !slices.Contains(w.gaveBack, true) {
		w.conclude("conservation", "%d leaders were deposed and lived on, and none returned a key", len(w.gaveBack))
	}
}
