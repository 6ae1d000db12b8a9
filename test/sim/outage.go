package sim

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/sim/disk"
	"github.com/kgs-cluster/kgs/test/sim/wire"
)

// What the state on disk knows after a power loss may be very old; the log and the
// others know better. These faults have members, disks and that state disagree.
var (
	// outage: the power fails everywhere, after one node was cut off for a while or
	// not; one may have lost its disk; and only a majority comes back soon.
	outage = &fault{
		name:  "power loss of all, a majority comes back",
		alone: true,
		run: func(n *nemesis, name string) {
			if !n.whole() {
				return
			}
			members := n.w.running()
			n.random.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
			if late := members[0]; n.random.IntN(2) == 0 {
				n.cut(name, n.between(300*time.Millisecond, 4*time.Second), late.process, true, true)
			} // and it comes back first, without what it has missed
			n.killNow(name, n.random.IntN(3)*40, members...)
			var lost *member
			if len(members) >= 3 && n.random.IntN(2) == 0 {
				lost = members[1+n.random.IntN(len(members)-1)]
				n.loseDisk(name, lost)
			}
			majority := len(members)/2 + 1
			n.comeBack(members[:majority], lost)
			time.Sleep(n.between(0, 3*time.Second))
			n.comeBack(members[majority:], lost)
			if why := n.w.write(backWithin); why != "" {
				n.w.violate("liveness", "all nodes are back but at most one, and no write within %s: %s", backWithin, why)
				return
			}
			if lost != nil {
				n.mendDisk(name, lost)
			}
		},
	}
	// promoted: the power fails in the moment in which a node has become a voter, as it
	// knows itself, and who comes back with it perhaps does not.
	promoted = &fault{
		name:  "power loss of all at a promotion",
		alone: true,
		run: func(n *nemesis, name string) {
			members := n.w.running()
			if !n.whole() || len(members) < 3 {
				return
			}
			n.random.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
			n.renew(name, members[0])
			if n.random.IntN(4) > 0 {
				n.slow(members[1], n.between(20*time.Millisecond, 60*time.Millisecond))
			}
			if !await(levelWithin, func() bool { return n.w.knowsThatItVotes(members[0]) }) {
				n.w.net.HealAll()
				return // whole will tell
			}
			time.Sleep(n.between(0, 10*time.Millisecond))
			n.killNow(name, n.random.IntN(3)*40, members...)
			majority := len(members)/2 + 1
			n.comeBack(members[:majority], nil)
			n.comeBack(members[majority:], nil)
		},
	}
	renewDisk = &fault{
		name:  "a node gets a new disk",
		alone: true,
		run: func(n *nemesis, name string) {
			if members := n.w.running(); n.whole() && len(members) >= 3 {
				n.renew(name, members[n.random.IntN(len(members))])
			}
		},
	}
	// renewUnnoticed: one member misses the removal. The node knows the address of a single
	// member, which may be that one.
	renewUnnoticed = &fault{
		name:  "a node gets a new disk while another one is cut off",
		alone: true,
		run: func(n *nemesis, name string) {
			members := n.w.running()
			if len(members) < 4 || !n.whole() {
				return
			}
			n.random.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
			m, late := members[0], members[1]
			n.apart(name, members[1:2], slices.Concat(members[:1], members[2:]), time.Second)
			n.contact = members[1+n.random.IntN(2)]
			n.renew(name, m)
			n.w.net.HealBoth(m.id, late.id)
			time.Sleep(n.between(0, 4*time.Second))
			n.w.net.HealAll()
		},
	}
)

// backWithin is how soon a majority that has just been started must write.
const backWithin = 10 * time.Second

// whole waits until all members are voters, up, and have what is written now: then the
// loss of one of them loses nothing.
func (n *nemesis) whole() bool {
	var newest uint64
	if n.w.write(levelWithin) == "" {
		newest = n.w.newest()
	}
	ok := newest > 0 && await(levelWithin, func() bool {
		leader := n.w.leader()
		if leader == nil || len(n.w.down()) > 0 || !n.w.level() {
			return false
		}
		for _, p := range n.w.alive() {
			if p.node.Machine().Applied() < newest {
				return false
			}
		}
		roles := n.w.roles(leader)
		for _, m := range n.w.running() {
			if role := roles[m.id]; role == "" || role == "nonvoter" {
				return false
			}
		}
		return len(roles) == len(n.w.running())
	}) && n.w.write(levelWithin) == "" // so that it is committed who votes
	if !ok {
		n.w.violate("liveness", "nothing is wrong any more, and after %s the members are not all voters with all that was written: %s, not %v",
			levelWithin, n.w.indexes(), n.w.roles(n.anyone()))
		return false
	}
	for _, m := range n.w.running() {
		n.w.confirm(m)
	}
	return true
}

// newest is the highest index that any node has applied.
func (w *world) newest() (index uint64) {
	for _, p := range w.alive() {
		index = max(index, p.node.Machine().Applied())
	}
	return index
}

// running are the members that are not removed.
func (w *world) running() []*member {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(w.members), func(m *member) bool { return m.gone })
}

// roles are those of all members as a node sees them.
func (w *world) roles(p *process) map[string]string {
	roles := map[string]string{}
	if p == nil {
		return roles
	}
	a := w.send(p, wire.Request{Method: http.MethodGet, Path: "/v1/cluster", Timeout: time.Second})
	var status struct{ Nodes []struct{ ID, Role string } }
	if a.Heard && a.Status == http.StatusOK && a.Decode(&status) == nil {
		for _, node := range status.Nodes {
			roles[node.ID] = node.Role
		}
	}
	return roles
}

// knowsThatItVotes: by the newest configuration that any log has, the node is a voter,
// and its own log has it, too.
func (w *world) knowsThatItVotes(m *member) bool {
	var newest uint64
	for _, p := range w.alive() {
		_, index := p.disk.Log.Members()
		newest = max(newest, index)
	}
	p := w.up(m)
	if p == nil {
		return false
	}
	servers, index := p.disk.Log.Members()
	return index > 0 && index == newest && slices.ContainsFunc(servers, func(s raft.Server) bool {
		return string(s.ID) == m.id && s.Suffrage == raft.Voter
	})
}

// slow has all links of a node take so long.
func (n *nemesis) slow(m *member, d time.Duration) {
	for _, other := range n.w.running() {
		if other != m {
			n.w.net.Delay(m.id, other.id, d)
			n.w.net.Delay(other.id, m.id, d)
		}
	}
}

// killNow ends the nodes' processes; they are not started again.
func (n *nemesis) killNow(name string, unsynced int, victims ...*member) {
	names := ""
	for _, m := range victims {
		if p := n.w.up(m); p != nil {
			if _, led := p.node.Age(); led {
				n.w.counts.death()
			}
		}
		n.struck = n.w.end(m.process, unsynced) || n.struck
		names += " " + m.id
	}
	n.w.net.HealAll()
	n.w.note("%s:%s", name, names)
}

// comeBack starts nodes, and sees that they write if they are a majority of those
// that have their data, and that they have no leader if they are not.
func (n *nemesis) comeBack(back []*member, lost *member) {
	for _, m := range back {
		n.w.start(m)
		time.Sleep(n.between(0, 300*time.Millisecond))
	}
	sound := 0
	for _, m := range n.w.running() {
		if m != lost && !m.process.isDead() {
			sound++
		}
	}
	if sound > len(n.w.running())/2 {
		if why := n.w.write(backWithin); why != "" {
			n.w.violate("liveness", "%d of %d members are back with all their data, and no write within %s: %s", sound, len(n.w.running()), backWithin, why)
		}
		return
	}
	if await(n.between(time.Second, 6*time.Second), func() bool { return len(n.w.leaders()) > 0 }) {
		n.w.violate("membership", "%d of %d members are back with their data, and there is a leader: a disk voted that is no member's", sound, len(n.w.running()))
	}
}

// loseDisk has a dead node find an empty disk, or an older one that was removed
// from the cluster, when it starts with its usual flags.
func (n *nemesis) loseDisk(name string, m *member) {
	n.w.mu.Lock()
	defer n.w.mu.Unlock()
	m.standing = foreign
	m.own, m.disk = m.disk, m.removed
	which := "an older disk, which was removed"
	if m.disk == nil || n.random.IntN(2) == 0 {
		which, m.disk = "an empty disk", disk.New(m.random, n.w.archive)
	}
	n.w.trace = append(n.w.trace, fmt.Sprintf("%9.3fs  %s: %s comes back with %s", n.w.now().Seconds(), name, m.id, which))
}

// mendDisk ends the node with the wrong disk, if the others have not. It gets its
// own one back, or a new one.
func (n *nemesis) mendDisk(name string, m *member) {
	await(n.between(time.Second, 10*time.Second), m.process.isDead)
	n.w.end(m.process, keepUnsynced)
	m.disk.Log.GiveUp()
	n.w.mu.Lock()
	m.disk, m.own = m.own, nil
	m.standing = settled
	n.w.mu.Unlock()
	if n.random.IntN(2) == 0 {
		n.w.note("%s: %s has its own disk again", name, m.id)
		n.w.start(m)
		return
	}
	n.renew(name, m)
}

// renew replaces a node's disk as the documentation has it: the node is removed,
// and joins with an empty directory.
func (n *nemesis) renew(name string, m *member) {
	n.w.note("%s: %s", name, m.id)
	n.w.stands(m, leaving)
	if code := n.removeFor(m, levelWithin); code != "" {
		n.w.violate("membership", "%s cannot be removed within %s, though all others are well: %s", m.id, levelWithin, code)
		n.w.stands(m, settled)
		n.w.start(m)
		return
	}
	await(5*time.Second, m.process.isDead)
	n.w.end(m.process, keepUnsynced)
	n.struck = true
	n.joinEmpty(m)
}

// joinEmpty has a node that is no member any more join with an empty disk.
func (n *nemesis) joinEmpty(m *member) {
	time.Sleep(time.Millisecond) // for who sees it end
	m.disk.Log.GiveUp()
	n.w.mu.Lock()
	m.removed, m.disk = m.disk, disk.New(m.random, n.w.archive)
	m.disks++
	m.gone = false
	m.certain = false
	m.ousted = false
	m.knows = 0
	m.changes = nil
	m.standing = invited
	m.cfg.InitialCluster, m.cfg.Join = nil, nil
	for _, other := range n.w.members {
		if other != m && !other.gone {
			m.cfg.Join = append(m.cfg.Join, addr(other.id))
		}
	}
	if n.contact != nil {
		m.cfg.Join = []string{addr(n.contact.id)}
	}
	n.w.mu.Unlock()
	n.w.start(m)
}

// removeFor asks for a removal until it is certain: "" that the node is removed,
// else why it is not.
func (n *nemesis) removeFor(m *member, within time.Duration) (refusal string) {
	var leaderless *member
	certain := awaitEach(500*time.Millisecond, within, func() bool {
		through := n.other(m, leaderless) // one that is cut off would use up the time
		if through == nil {
			through = n.other(m)
		}
		if through == nil {
			refusal = "nobody is there"
			return false
		}
		a := n.askRemoval(m, through, 2*patience)
		switch refusal = a.Code(); {
		case a.Heard && a.Status/100 == 2, refusal == "node_not_found": // it was there: an earlier try has done it
			refusal = ""
			return true
		case refusal == "no_leader":
			leaderless = through.member
		case refusal == "":
			refusal = "no answer"
		}
		return refusal == refused && within <= patience // else it may be right later
	})
	if !certain && refusal == "" {
		refusal = "not in time"
	}
	return refusal
}

// refused is the code of a change that would harm the cluster.
const refused = "refused"

// other is a node that is up other than the given ones.
func (n *nemesis) other(not ...*member) *process {
	others := slices.DeleteFunc(n.w.alive(), func(p *process) bool { return slices.Contains(not, p.member) })
	if len(others) == 0 {
		return nil
	}
	return others[n.random.IntN(len(others))]
}
