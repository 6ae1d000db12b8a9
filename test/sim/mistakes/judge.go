package mistakes

import (
	"context"
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	writesWithin   = 15 * time.Second // a sound majority
	endsWithin     = 10 * time.Second // a stale node, the first time
	endsAgain      = 2 * time.Second  // and at later starts
	requestTimeout = time.Second
)

func (w *world) violateLocked(oracle, format string, args ...any) {
	if w.excused {
		return
	}
	text := fmt.Sprintf(format, args...)
	w.noteLocked("VIOLATION: %s", text)
	w.result.Violations = append(w.result.Violations, Violation{oracle, fmt.Sprintf("%s: %s", w.result.Last, text)})
	w.excused = true // what follows is a consequence
}

// use is the client of a process.
func (w *world) use(p *process, node *cluster.Node) {
	tick := time.NewTicker(500 * time.Millisecond)
	defer tick.Stop()
	for i := 0; p.alive.Err() == nil; i++ {
		switch {
		case w.lull.Load():
		case i%2 == 0:
			w.createLink(p, node)
		default:
			w.takeKeys(p, node)
		}
		select {
		case <-tick.C:
		case <-p.alive.Done():
		}
	}
}

func (w *world) createLink(p *process, node *cluster.Node) error {
	ctx, cancel := context.WithTimeout(p.alive, requestTimeout)
	defer cancel()
	url := w.newURL()
	w.mayLease(p.machine, 1)
	o := node.CreateLinks(ctx, []cluster.CreateRequest{{Create: &pb.CreateLink{Link: &pb.Link{Url: url}}}})[0]
	if o.Err != nil {
		return o.Err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if p.alive.Err() == nil {
		w.issued(p.machine, node, o.Key)
		w.booksOf(p.machine).links[o.Key] = link{url, o.Index, p.machine}
	}
	return p.alive.Err()
}

func (w *world) takeKeys(p *process, node *cluster.Node) {
	ctx, cancel := context.WithTimeout(p.alive, requestTimeout)
	defer cancel()
	w.mayLease(p.machine, bufferKeys)
	keys, err := node.TakeKeys(ctx, cluster.TakeRequest{Count: bufferKeys})
	w.mu.Lock()
	defer w.mu.Unlock()
	if err == nil && p.alive.Err() == nil {
		w.issued(p.machine, node, listOf(keys)...)
	}
}

// judgeStale checks that a stale node does not run for long. The caller holds mu.
func (w *world) judgeStale(m *machine) {
	if m.standing != stale || m.node() == nil {
		return
	}
	switch runs := min(time.Since(m.process.started), time.Since(m.since)); {
	case runs > endsWithin:
		w.violateLocked("stale nodes", "%s still runs after %s", m, endsWithin)
	case runs > endsAgain && m.ends > 0:
		w.violateLocked("stale nodes", "%s was refused, and runs after a restart", m)
	}
}

// fail reports a violation, and ends the run.
func (a *admin) fail(oracle, format string, args ...any) {
	a.locked(func() { a.violateLocked(oracle, format, args...) })
	panic(over{})
}

// check ends the run if there has been a violation.
func (a *admin) check() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.excused {
		panic(over{})
	}
}

// write creates a link through a machine.
func (a *admin) write(m *machine) error {
	var p *process
	var node *cluster.Node
	a.locked(func() { p, node = m.process, m.node() })
	if node == nil {
		return fmt.Errorf("%s does not run", m)
	}
	return a.createLink(p, node)
}

// judgeMajority demands a write through a sound member if a majority of the voters is sound and
// runs. If there is no such majority, no write may succeed.
func (a *admin) judgeMajority() {
	a.check()
	voters, running := a.voters(), a.those(a.members, runsIntact)
	sure := a.those(voters, runsIntact)
	possible := a.those(voters, func(m *machine) bool { return runsIntact(m) || m.standing == damaged })
	if len(running) == 0 {
		return
	}
	through := a.pick(running)
	var err error
	switch {
	case len(sure) > len(voters)/2:
		if !await(writesWithin, func() bool {
			err = a.write(through)
			return err == nil
		}) {
			a.fail("progress", "%v of the voters %v run and are sound, and %s does not write within %s: %v", sure, voters, through, writesWithin, err)
		}
	case len(possible) <= len(voters)/2:
		if a.write(through) == nil {
			a.fail("one cluster", "%s acknowledges a link, although only %v of the voters %v run and are sound", through, sure, voters)
		}
	}
}

// awaitEnd waits until each of the stale machines has ended once.
func (a *admin) awaitEnd(machines ...*machine) {
	await(endsWithin+time.Second, func() bool { return len(a.those(machines, hasEnded)) == len(machines) })
	a.check()
}

// judgeLinks reads all acknowledged links from each sound member that runs.
func (a *admin) judgeLinks() {
	links := a.links()
	ctx, cancel := context.WithTimeout(context.Background(), writesWithin)
	defer cancel()
	for _, m := range a.those(a.members, runsIntact) {
		node := a.nodeOf(m)
		a.check()
		for key, want := range links {
			if _, got, err := node.Link(ctx, cluster.Local, key); err != nil || got.Url != want.url {
				a.fail("links", "the link %s to %s was acknowledged at index %d; %s has %q, %v", key, want.url, want.index, m, got.GetUrl(), err)
			}
		}
	}
}
