package sim

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"
)

// form starts the first nodes and waits for a leader.
func (w *world) form() {
	initial := map[string]string{}
	for i := range w.plan.nodes {
		id := fmt.Sprintf("n%d", i+1)
		initial[id] = addr(id)
	}
	for i := range w.plan.nodes {
		id := fmt.Sprintf("n%d", i+1)
		w.add(id, initial)
	}
	(&nemesis{w: w, random: rand.New(rand.NewPCG(w.plan.seed, 9))}).found()
	if !await(10*time.Second, func() bool { return w.leader() != nil }) {
		w.violate("liveness", "no leader within 10 s of the first start")
	}
	for _, m := range w.members {
		w.confirm(m)
	}
}

// otherStarts is how many more clusters a run with a bad start forms: each has only one first start.
const otherStarts = 6

// formOthers forms clusters that only have to accept one write.
func (w *world) formOthers() {
	random := rand.New(rand.NewPCG(w.plan.seed, 12))
	for range otherStarts {
		p := w.plan
		p.seed = random.Uint64()
		other := newWorld(p, w.log)
		other.counts = w.counts
		other.form()
		if why := other.write(backWithin); why != "" {
			other.violate("liveness", "no write within %s of the first leader: %s", backWithin, why)
		}
		other.close()
		other.probes.Wait()
		for _, v := range other.violations {
			w.violate(v.oracle, "in another new cluster, %s\n%s", v.text, strings.Join(other.trace, "\n"))
		}
	}
}

// live is the life of a world, up to its judgement.
func (w *world) live() {
	w.form()
	stop := make(chan struct{})
	var working sync.WaitGroup
	shared := &pool{}
	for i := range w.plan.clients {
		c := &client{w: w, id: i, random: rand.New(rand.NewPCG(w.plan.seed, uint64(100+i))), pool: shared}
		working.Go(func() { c.run(stop) })
	}
	working.Go(func() { w.intruder.run(stop) })
	watching := &watcher{w: w, random: rand.New(rand.NewPCG(w.plan.seed, 5))}
	working.Go(func() { watching.run(stop) })
	w.inviteToKeys(&working, stop)
	if w.plan.profile.users {
		w.invite(&working, stop)
	}
	if w.plan.profile.domains {
		w.inviteToDomains(&working, stop)
		k := &keeper{w: w, random: rand.New(rand.NewPCG(w.plan.seed, 13))}
		working.Go(func() { k.run(stop) })
	}
	if w.plan.profile.domains || w.plan.profile.restores {
		w.inviteShop(&working, stop)
		w.inviteArchivist(&working, stop)
	}
	if w.plan.profile.restores {
		v := &printer{w: w, random: rand.New(rand.NewPCG(w.plan.seed, 10)), printed: map[string]bool{}}
		working.Go(func() { v.run(stop) })
	}
	if w.plan.profile.migrates {
		working.Go((&migration{w: w, random: rand.New(rand.NewPCG(w.plan.seed, 11))}).run)
	}
	if w.plan.profile.badStart {
		working.Go(w.formOthers)
	}
	newNemesis(w).run()
	well := w.recover()
	close(stop)
	working.Wait()
	w.probes.Wait()
	if well { // else the history has to do
		w.judge()
	}
	w.close()
	time.Sleep(2 * time.Second) // for processes that were just to be started again
}
