package sim

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/disk"
)

// admins: several of them change the membership at the same time, without force,
// while a minority of the voters may be dead or ill. Whatever they are allowed to do,
// those who are well must still write.
var admins = &fault{
	name:  "admins change the membership at once",
	alone: true,
	run: func(n *nemesis, name string) {
		if !n.whole() {
			return
		}
		members := n.w.running()
		n.random.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
		var sick []*member
		if len(members) >= 3 && n.random.IntN(4) > 0 {
			sick, members = members[:1:1], members[1:]
			n.sicken(name, sick[0])
			if why := n.w.write(backWithin); why != "" {
				n.w.violate("liveness", "one of %d voters is ill, and no write within %s: %s", len(members)+1, backWithin, why)
				return
			}
		}
		var slowly time.Duration
		if n.random.IntN(4) > 0 { // so that decisions are older when they are carried out
			slowly = n.between(20*time.Millisecond, 60*time.Millisecond)
		}
		var changes sync.WaitGroup
		var removed removals
		for i := range 1 + n.random.IntN(3) {
			own := &nemesis{w: n.w, random: rand.New(rand.NewPCG(n.random.Uint64(), 6))}
			if i < len(members)-1 && (n.random.IntN(3) > 0 || len(n.w.running()) > 5) {
				changes.Go(func() { removed.note(members[i], own.dismiss(members[i], patience)) })
				continue
			}
			m, room := n.w.add(n.newID(), nil), "room"
			if n.random.IntN(2) == 0 {
				room = "no room"
				n.w.stands(m, ill)
				m.disk.Leave(disk.Little)
				sick = append(sick, m)
			}
			n.w.note("%s: %s joins, with %s on its disk", name, m.id, room)
			n.delays(slowly)
			n.w.start(m)
			if n.random.IntN(2) == 0 { // and somebody changes their mind
				changes.Go(func() {
					if await(3*time.Second, func() bool { return own.roleOf(m) != "" }) {
						time.Sleep(own.between(300*time.Millisecond, 1300*time.Millisecond)) // about when it is promoted
						removed.note(m, own.dismiss(m, patience))
					}
				})
			}
		}
		changes.Wait()
		n.struck = true
		time.Sleep(n.between(0, 3*time.Second)) // for who is to be promoted
		if why := n.w.write(backWithin); why != "" {
			n.w.violate("liveness", "no change of the membership was forced, and no write within %s: %s; the members are %v",
				backWithin, why, n.w.roles(n.anyone()))
			return
		}
		for _, m := range removed.certain {
			if !await(patience, func() bool { return n.roleOf(m) == "" }) {
				n.w.violate("membership", "%s was removed, and is a %s", m.id, n.roleOf(m))
				return
			}
		}
		n.w.net.HealAll()
		for _, m := range sick {
			n.cure(m)
		}
		for _, m := range removed.open { // asked for until it is certain
			n.dismiss(m, levelWithin)
		}
	},
}

// removals are the members that admins wanted removed.
type removals struct {
	mu            sync.Mutex
	certain, open []*member
}

func (r *removals) note(m *member, code string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch code {
	case "":
		r.certain = append(r.certain, m)
	case refused:
	default:
		r.open = append(r.open, m)
	}
}

// roleOf is what the leader takes a member for, "" if it is none.
func (n *nemesis) roleOf(m *member) string { return n.w.roles(n.leader())[m.id] }

// delays has all links take so long.
func (n *nemesis) delays(d time.Duration) {
	members := n.w.running()
	for _, a := range members {
		for _, b := range members {
			if a != b {
				n.w.net.Delay(a.id, b.id, d)
			}
		}
	}
}

// dismiss has a member removed, if the cluster lets it go: "". Then its process ends,
// or is ended, as an admin would do it.
func (n *nemesis) dismiss(m *member, within time.Duration) (refusal string) {
	n.w.mu.Lock()
	before := m.standing
	m.standing = leaving
	n.w.mu.Unlock()
	refusal = n.removeFor(m, within)
	switch refusal {
	case "":
		await(5*time.Second, m.process.isDead)
		n.w.mu.Lock()
		m.gone = true
		n.w.mu.Unlock()
		n.w.end(m.process, keepUnsynced)
	case refused:
		n.w.stands(m, before)
	}
	return refusal
}

// sicken kills a node, or its disk, and lets the others notice.
func (n *nemesis) sicken(name string, m *member) {
	n.w.stands(m, ill)
	d := m.process.disk
	what := n.random.IntN(4)
	n.w.note("%s: %s %s", name, m.id, [...]string{"is dead", "has a full disk", "has a disk that hangs", "has a disk that fails"}[what])
	switch what {
	case 0:
		n.w.end(m.process, keepUnsynced)
		time.Sleep(2 * time.Second)
	case 1:
		d.Leave(disk.Little)
		time.Sleep(3 * time.Second)
	case 2:
		d.Faults.Stall()
		time.Sleep(8 * time.Second)
	case 3:
		d.Faults.FailLog(1)
		time.Sleep(8 * time.Second)
	}
}

// cure gives a node a sound disk, and starts it if it does not run.
func (n *nemesis) cure(m *member) {
	n.w.mu.Lock()
	m.disk.Heal()
	if m.standing == ill {
		m.standing = joining
	}
	n.w.mu.Unlock()
	n.w.start(m)
}
