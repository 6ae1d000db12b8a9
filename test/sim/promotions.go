package sim

import (
	"fmt"
	"math/rand/v2"
	"time"
)

var (
	// addReplica: a node joins that never votes.
	addReplica = &fault{name: "a replica joins that does not vote", joins: true, run: func(n *nemesis, name string) {
		m := n.w.add(n.newID(), nil)
		m.cfg.NonVoter = true
		n.w.note("%s: %s", name, m.id)
		n.w.start(m)
		n.struck = await(n.between(time.Second, 5*time.Second), func() bool { return n.roleOf(m) == "nonvoter" })
	}}
	// removeJoiner: a node is removed about when it is promoted, while the disks are slow
	// and a follower lags.
	removeJoiner = &fault{name: "a removal during a promotion, with slow disks", joins: true, run: func(n *nemesis, name string) {
		lags, alive := n.follower(), n.w.alive()
		if lags == nil || len(alive) < 3 || n.voters() > 5 {
			return
		}
		slow, met := n.between(time.Millisecond, 30*time.Millisecond), 0
		for _, p := range alive {
			met -= p.disk.Faults.Met()
			p.disk.Faults.SlowSyncs(slow)
		}
		own := &nemesis{w: n.w, random: rand.New(rand.NewPCG(n.random.Uint64(), 7))}
		n.running.Go(func() { own.cut(name, own.between(300*time.Millisecond, 3*time.Second), lags, true, true) })
		m := n.w.add(n.newID(), nil)
		n.w.note("%s: %s joins, syncs take up to %s", name, m.id, slow)
		n.w.start(m)
		await(5*time.Second, func() bool { return n.roleOf(m) != "" })
		time.Sleep(n.between(0, 1500*time.Millisecond))
		was := n.roleOf(m)
		if p, through := n.w.up(m), n.other(m); p != nil && through != nil {
			n.remove(fmt.Sprintf("%s, as a %q", name, was), p, through)
		}
		n.running.Wait()
		for _, p := range alive {
			met += p.disk.Faults.Met()
			p.disk.Faults.Heal()
		}
		n.struck = n.struck && was != "" && met > 0
	}}
)
