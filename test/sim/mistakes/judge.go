package mistakes

import (
	"context"
	"fmt"
	"maps"
	"slices"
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

// books is what the clients were told.
type books struct {
	cluster  string            // its id
	keys     map[string]string // key -> who issued it, and when
	links    map[string]link   // by key
	requests int
	contest  *contest // nil unless two recoveries run
}

type link struct {
	url   string
	index uint64
	by    *machine
}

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
	var url string
	w.locked(func() {
		w.books.requests++
		url = fmt.Sprint("https://example.org/", w.books.requests)
	})
	w.mayLease(p.machine, 1)
	o := node.CreateLinks(ctx, []cluster.CreateRequest{{Create: &pb.CreateLink{Link: &pb.Link{Url: url}}}})[0]
	if o.Err != nil {
		return o.Err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if p.alive.Err() == nil {
		w.issued(p, node, o.Key)
		w.books.links[o.Key] = link{url, o.Index, p.machine}
		w.result.Links++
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
		for key := range slices.Chunk(keys.Bytes, keys.Length) {
			w.issued(p, node, string(key))
		}
	}
}

// issued judges a key that a client has received. The caller holds mu.
func (w *world) issued(p *process, node *cluster.Node, key string) {
	if id := node.Machine().ClusterID(); w.books.cluster == "" {
		w.books.cluster = id
	} else if id != "" && id != w.books.cluster {
		w.violateLocked("one cluster", "%s issues keys as cluster %s, beside cluster %s", p.machine, id, w.books.cluster)
	}
	w.book(p.machine, key)
	w.result.Keys++
}

// book records a key, which must be new. The caller holds mu.
func (w *world) book(m *machine, key string) {
	if before, twice := w.books.keys[key]; twice {
		w.violateLocked("distinct keys", "%s issues %s, as did %s", m, key, before)
	}

	if !w.books.contest.includes(m) {
		w.books.keys[key] = m.name + " at " + time.Since(w.began).String()
	} else if w.books.contest.record(m, key) {
		w.violateLocked("distinct keys", "%s issues %s twice after its recovery", m, key)
	}
}

// forgive gives up the links that a recovery from this disk may lose.
func (w *world) forgive(d *disk) {
	w.locked(func() { maps.DeleteFunc(w.books.links, func(_ string, l link) bool { return l.index > d.applied }) })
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
