package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
)

// A fault at a random time almost never meets a rare write, such as that of a vote. A trap waits
// for the n-th write of a kind, and the nemesis does something that causes such writes.

// writeKind is what a write of the log is for.
type writeKind string

const (
	entryWrite   writeKind = "entries"
	membersWrite writeKind = "a membership entry"
	termWrite    writeKind = "a term"
	voteWrite    writeKind = "a vote"
	noteWrite    writeKind = "the commit index"
	truncation   writeKind = "a truncation"
	compaction   writeKind = "a compaction"
)

// mishap is what happens to a trapped write.
type mishap string

const (
	writeFails mishap = "the write fails"
	syncFails  mishap = "the sync fails"
	noSpace    mishap = "the sync finds no space"
	syncHangs  mishap = "the sync hangs"
	diesBefore mishap = "the power fails before the sync"
	diesAfter  mishap = "the power fails after the sync"
	resetAfter mishap = "all connections are reset"
)

var mishaps = []mishap{writeFails, writeFails, syncFails, noSpace, syncHangs, diesBefore, diesAfter, resetAfter}

// trap counts the writes of one kind on all nodes.
type trap struct {
	kind   writeKind
	mishap mishap
	left   atomic.Int32 // writes until it springs
	random *rand.Rand   // used when it springs
}

// lingers is longer than the effects of any mishap.
const lingers = 7 * time.Second

// spring changes the fate of a process's write if a trap waits for it.
func (w *world) spring(p *process, kind writeKind, f *fate) {
	t := w.trap.Load()
	if t == nil || t.kind != kind || p.isDead() || t.left.Add(-1) != 0 {
		return
	}
	w.note("%s writes %s: %s", p.member.id, kind, t.mishap)
	p.disk.faults.set(func(f *diskFaults) { f.meets++ })
	die := func() {
		if w.end(p, t.random.IntN(3)*40) {
			time.AfterFunc(time.Duration(t.random.Int64N(int64(time.Second))), func() { w.start(p.member) })
		}
	}
	switch t.mishap {
	case writeFails:
		f.writeErr = errInjected
	case syncFails:
		f.syncErr = errInjected
	case noSpace:
		f.syncErr = syscall.ENOSPC
	case syncHangs:
		f.took = time.Duration(t.random.Int64N(int64(lingers)))
	case diesBefore:
		f.during = die
	case diesAfter:
		f.after = die
	case resetAfter:
		f.after = func() { w.net.KillConns(p.member.id) }
	}
}

// trapped runs cause with a trap at one of the next writes of the kind.
func (n *nemesis) trapped(kind writeKind, next int, cause func()) {
	t := &trap{kind: kind, mishap: mishaps[n.random.IntN(len(mishaps))], random: rand.New(rand.NewPCG(n.random.Uint64(), 8))}
	t.left.Store(int32(1 + n.random.IntN(1+n.random.IntN(next)))) // the first ones, a leader's or a candidate's, more often
	n.w.trap.Store(t)
	cause()
	n.struck = await(time.Second, func() bool { return t.left.Load() <= 0 })
	n.w.trap.Store(nil)
	if n.struck && (t.mishap == noSpace || t.mishap == syncHangs) {
		time.Sleep(lingers)
	}
}

// trapAt returns a fault that traps a write, and runs one of the causes.
func trapAt(kind writeKind, next int, causes ...*fault) *fault {
	return &fault{name: fmt.Sprint("a mishap at the write of ", kind), alone: true, run: func(n *nemesis, _ string) {
		if !n.whole() {
			return
		}
		cause := causes[n.random.IntN(len(causes))]
		n.trapped(kind, next, func() { cause.run(n, cause.name) })
		n.finishRemovals()
	}}
}

var (
	trapEntries    = trapAt(entryWrite, 8, killLeader, transfer, powerLossAll)
	trapMembers    = trapAt(membersWrite, 4, resize)
	trapTerm       = trapAt(termWrite, 4, killLeader, transfer, powerLossAll)
	trapVote       = trapAt(voteWrite, 3, killLeader, transfer, powerLossAll)
	trapTruncation = trapAt(truncation, 1, isolateLeader, muteLeader)

	// resize adds or removes a member. The admin may give up early.
	resize = &fault{name: "the cluster is resized", run: func(n *nemesis, name string) {
		if len(n.w.running()) <= 3 {
			m := n.w.add(n.newID(), nil)
			n.w.note("%s: %s joins", name, m.id)
			n.w.start(m)
		} else if victim := n.either(); victim != nil {
			if through := n.other(victim.member); through != nil {
				n.w.stands(victim.member, leaving)
				n.askRemoval(victim.member, through, []time.Duration{50 * time.Millisecond, patience}[n.random.IntN(2)])
			}
		}
	}}
)

// finishRemovals repeats the removals of unknown outcome. Whatever came of them, the remaining
// members must first agree on who is one.
func (n *nemesis) finishRemovals() {
	for _, m := range n.w.running() {
		if n.w.standingOf(m) == leaving {
			n.w.judgeAgreement(m)
			n.dismiss(m, levelWithin)
		}
	}
}

// found starts the first nodes. In some profiles, their disks are full at first, or one of their
// first writes is trapped.
func (n *nemesis) found() {
	members := n.w.running()
	start := func() {
		for _, m := range members {
			n.w.start(m)
		}
	}
	switch {
	case !n.w.plan.profile.badStart:
		start()
	case n.random.IntN(3) == 0:
		const name = "full disks at the first start"
		n.fill(name, members[n.random.IntN(2):], start)
		n.w.counts.fault(name, n.struck)
	default:
		n.trapped([]writeKind{membersWrite, membersWrite, termWrite, voteWrite, entryWrite}[n.random.IntN(5)], 2, start)
		n.w.counts.fault("a mishap at the first start", n.struck)
	}
}

// fullDisks: some or all nodes have little space left.
var fullDisks = &fault{name: "full disks", run: func(n *nemesis, name string) {
	members := n.w.running()
	n.random.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
	n.fill(name, members[n.random.IntN(len(members)):], func() {})
}}

// fill leaves little space on the members' disks for a while, and calls then at the beginning.
func (n *nemesis) fill(name string, members []*member, then func()) {
	leave := func(free uint64) {
		n.w.mu.Lock()
		defer n.w.mu.Unlock()
		for _, m := range members {
			m.disk.leave(free)
		}
	}
	free := []uint64{little, scarce}[n.random.IntN(2)]
	n.during(name, fmt.Sprintf("%d MiB on %d nodes", free>>20, len(members)), n.between(time.Second, 4*time.Second),
		func() { leave(free); then() }, func() {
			n.struck = slices.ContainsFunc(members, n.w.findsDiskFull)
			leave(roomy)
		})
}

// findsDiskFull reports whether the member runs and has noticed that its disk is full.
func (w *world) findsDiskFull(m *member) bool {
	p := w.up(m)
	return p != nil && slices.ContainsFunc(p.node.Ready(), func(c cluster.Check) bool { return c.Name == "disk" && !c.OK })
}
