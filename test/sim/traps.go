package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/sim/disk"
)

// A fault at a random time almost never meets a rare write, such as that of a vote. A trap waits
// for the n-th write of a kind, and the nemesis does something that causes such writes.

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
	kind   disk.WriteKind
	mishap mishap
	left   atomic.Int32 // writes until it springs
	random *rand.Rand   // used when it springs
}

// lingers is longer than the effects of any mishap.
const lingers = 7 * time.Second

// spring changes the fate of a process's write if a trap waits for it.
func (w *world) spring(p *process, kind disk.WriteKind, f *disk.Fate) (sprung bool) {
	t := w.trap.Load()
	if t == nil || t.kind != kind || p.isDead() || t.left.Add(-1) != 0 {
		return false
	}
	w.note("%s writes %s: %s", p.member.id, kind, t.mishap)
	die := func() {
		if w.end(p, t.random.IntN(3)*40) {
			time.AfterFunc(time.Duration(t.random.Int64N(int64(time.Second))), func() { w.start(p.member) })
		}
	}
	switch t.mishap {
	case writeFails:
		f.WriteErr = disk.ErrInjected
	case syncFails:
		f.SyncErr = disk.ErrInjected
	case noSpace:
		f.SyncErr = syscall.ENOSPC
	case syncHangs:
		f.Took = time.Duration(t.random.Int64N(int64(lingers)))
	case diesBefore:
		f.During = die
	case diesAfter:
		f.After = die
	case resetAfter:
		f.After = func() { w.net.KillConns(p.member.id) }
	}
	return true
}

// trapped runs cause with a trap at one of the next writes of the kind.
func (n *nemesis) trapped(kind disk.WriteKind, next int, cause func()) {
	t := &trap{
		kind:   kind,
		mishap: mishaps[n.random.IntN(len(mishaps))],
		random: rand.New(rand.NewPCG(n.random.Uint64(), 8)),
	}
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
func trapAt(kind disk.WriteKind, next int, causes ...*fault) *fault {
	return &fault{
		name:  fmt.Sprint("a mishap at the write of ", kind),
		alone: true,
		run: func(n *nemesis, _ string) {
			if !n.whole() {
				return
			}
			cause := causes[n.random.IntN(len(causes))]
			n.trapped(kind, next, func() { cause.run(n, cause.name) })
			n.finishRemovals()
		},
	}
}

var (
	trapEntries    = trapAt(disk.EntryWrite, 8, killLeader, transfer, powerLossAll)
	trapMembers    = trapAt(disk.MembersWrite, 4, resize)
	trapTerm       = trapAt(disk.TermWrite, 4, killLeader, transfer, powerLossAll)
	trapVote       = trapAt(disk.VoteWrite, 3, killLeader, transfer, powerLossAll)
	trapTruncation = trapAt(disk.Truncation, 1, isolateLeader, muteLeader)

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
		n.trapped([]disk.WriteKind{disk.MembersWrite, disk.MembersWrite, disk.TermWrite, disk.VoteWrite, disk.EntryWrite}[n.random.IntN(5)], 2, start)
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
			m.disk.Leave(free)
		}
	}
	free := []uint64{disk.Little, disk.Scarce}[n.random.IntN(2)]
	n.during(name, fmt.Sprintf("%d MiB on %d nodes", free>>20, len(members)), n.between(time.Second, 4*time.Second),
		func() {
			leave(free)
			then()
		}, func() {
			n.struck = slices.ContainsFunc(members, n.w.findsDiskFull)
			leave(disk.Roomy)
		})
}

// findsDiskFull reports whether the member runs and has noticed that its disk is full.
func (w *world) findsDiskFull(m *member) bool {
	p := w.up(m)
	return p != nil && slices.ContainsFunc(p.node.Ready(), func(c cluster.Check) bool {
		return c.Name == "disk" && !c.OK
	})
}

// installOps is about the number of syncs and renames with which a node installs a snapshot.
const installOps = 20

// cutInstall: a follower needs a snapshot, and the power fails while it installs it.
var cutInstall = &fault{
	name:  "the power fails while a snapshot is installed",
	alone: true,
	run: func(n *nemesis, name string) {
		p, before := n.healthy(n.follower)
		if p == nil || before.leader == nil {
			return
		}
		m := p.member
		n.killNow(name+", first", keepUnsynced, m)
		time.Sleep(time.Second)
		n.w.note("a snapshot: %s: %v", before.leader.member.id, before.leader.node.Snapshot())
		var left atomic.Int32
		var arrived atomic.Bool
		left.Store(int32(1 + n.random.IntN(1+n.random.IntN(installOps))))
		unsynced, sprung := n.random.IntN(3)*40, make(chan struct{})
		n.w.mu.Lock()
		faults := m.disk.Faults
		n.w.mu.Unlock()
		faults.OnFileWrite(func(op errorfs.Op) {
			if op.Kind == errorfs.OpCreate &&
				strings.HasPrefix(op.Path, disk.SnapshotsDir) &&
				strings.HasSuffix(op.Path, ".data") {
				arrived.Store(true)
			}
			durable := op.Kind == errorfs.OpRename || op.Kind == errorfs.OpFileSync || op.Kind == errorfs.OpFileSyncData
			if durable && arrived.Load() && left.Add(-1) == 0 {
				n.w.note("%s: %s, at %s", name, m.id, op.Path)
				n.w.end(n.w.processOf(m), unsynced)
				close(sprung)
			}
		})
		n.w.start(m)
		select {
		case <-sprung:
			n.struck = true
		case <-time.After(2 * time.Second):
			n.struck = false
		}
		faults.OnFileWrite(nil)
		time.Sleep(time.Millisecond) // in case it has sprung just now
		n.w.start(m)
	},
}

func (w *world) processOf(m *member) *process {
	w.mu.Lock()
	defer w.mu.Unlock()
	return m.process
}
