package sim

import (
	"slices"
	"sort"
	"strconv"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/sim/wire"
)

// acknowledgment is when a client first heard of a change at or after a log index.
type acknowledgment struct {
	at    time.Duration
	index uint64
}

// acknowledged records that a client has heard of its change.
func (w *world) acknowledged(index uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n := len(w.acks); n == 0 || w.acks[n-1].index < index {
		w.acks = append(w.acks, acknowledgment{w.now(), index})
	}
}

// judgeAge: a node that states the age of its answer has every change that was acknowledged
// longer ago (P6).
func (w *world) judgeAge(p *process, asked time.Duration, a wire.Answer) {
	if ms, err := strconv.Atoi(a.Header.Get("X-Kgs-Age")); err == nil {
		w.judgeAgeAt(p, asked, time.Duration(ms+1)*time.Millisecond) // the header is rounded down
	}
	// An age may be wrong for a moment only, when no client happens to ask that node.
	for _, p := range w.alive() {
		if age, leading := p.node.Age(); !leading {
			w.judgeAgeAt(p, w.now(), age)
		}
	}
}

// judgeAgeAt excuses a node that has not caught up since its start. Its age relies on clocks, which may be wrong.
func (w *world) judgeAgeAt(p *process, now, age time.Duration) {
	var due acknowledgment
	w.mu.Lock()
	if n := sort.Search(len(w.acks), func(i int) bool { return w.acks[i].at >= now-age }); n > 0 {
		due = w.acks[n-1]
	}
	w.mu.Unlock()
	if p.node.Machine().Applied() >= due.index || slices.ContainsFunc(p.node.Ready(), hasNeverCaughtUp) {
		return
	}
	if applied := p.node.Machine().Applied(); applied < due.index { // again, because it may just have caught up
		w.violate("age", "%s is at index %d and states an age of %s; index %d was acknowledged %s earlier", p.member.id, applied, age, due.index, now-due.at)
	}
}

// hasNeverCaughtUp: the node still waits for that, or remarks that it has found no majority.
func hasNeverCaughtUp(c cluster.Check) bool {
	return c.Starting || c.Name == "caught-up" && c.Remark != ""
}

// settlesWithin is how long after its start a node holds local reads back if it has not caught up.
const settlesWithin = 2 * time.Second

// isBehind: the node has not caught up since its start, and has waited long enough to answer
// local reads all the same.
func (p *process) isBehind() bool {
	return time.Since(p.started) >= settlesWithin &&
		slices.ContainsFunc(p.node.Ready(), func(c cluster.Check) bool { return c.Name == "caught-up" && !c.OK })
}

const (
	// cutOffAfter is how long a node waits for a leader before it answers visitors from its own state. The manual
	// says three heartbeat timeouts and a second. One of them is left out, because the simulation only takes samples.
	cutOffAfter = 2*heartbeat + time.Second
	contactEach = heartbeat / 4 // between two samples
)

// contact is what the simulation has seen of a process and its leaders. It does not ask the node's own checks,
// because it judges them.
type contact struct {
	mu      sync.Mutex
	last    time.Time // when the process last followed a leader, or started
	resumed time.Time // when it was last seen to follow one again after it was cut off
}

// note records that the process follows a leader now.
func (c *contact) note() {
	c.mu.Lock()
	defer c.mu.Unlock()

	if time.Since(c.last) >= cutOffAfter {
		c.resumed = time.Now()
	}
	c.last = time.Now()
}

// isCutOff reports whether the process has been without a leader for long enough to stop waiting for one. If that
// has just ended, the process may not have noticed yet.
func (c *contact) isCutOff() bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	return time.Since(c.last) >= cutOffAfter || time.Since(c.resumed) < readyWithin
}

// watchContacts keeps the contacts of all processes up to date until stop is closed.
func (w *world) watchContacts(stop <-chan struct{}) {
	for {
		for _, leader := range w.leaders() {
			for _, p := range w.alive() {
				if w.follows(p, leader) {
					p.contact.note()
				}
			}
		}

		select {
		case <-stop:
			return
		case <-time.After(contactEach):
		}
	}
}

// follows reports whether nothing separates a process from a leader, and its disk shows that it has heard from it.
func (w *world) follows(p, leader *process) bool {
	if w.net.IsCut(p.member.id, leader.member.id) {
		return false
	}
	return p.disk.Log.Term() == leader.disk.Log.Term() && !leader.disk.IsAhead(p.disk)
}
