package sim

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// judgeMembers: once all is well, each node knows the members that were taken in and
// not removed, as voters, and nobody else.
func (w *world) judgeMembers() {
	for _, p := range w.alive() {
		var why string
		if !await(levelWithin, func() bool {
			roles := w.roles(p)
			w.setJoinersClocks(roles)
			why = w.differs(roles)
			return why == ""
		}) {
			w.violate("membership", "all is well, and by %s %s", p.member.id, why)
		}
	}
}

// setJoinersClocks gives the leader's time to joiners that report a wrong clock, as an admin would.
// They get no vote until then, and heal leaves all clocks as they are.
func (w *world) setJoinersClocks(roles map[string]string) {
	wrong := func(c cluster.Check) bool { return c.Name == "clock" && !c.OK }
	for _, p := range w.alive() {
		if roles[p.member.id] != "nonvoter" || p.member.cfg.NonVoter || !slices.ContainsFunc(p.node.Ready(), wrong) {
			continue
		}
		if leader := w.leader(); leader != nil && w.clockIsWrong(p.member, roles) { // a false alarm must still fail
			w.note("the clock of %s is set to the leader's", p.member.id)
			p.member.clock.Store(leader.member.clock.Load())
		}
	}
}

// clockIsWrong reports whether a majority of the voters agree within 30 s, and are all over a minute from the joiner.
func (w *world) clockIsWrong(joiner *member, roles map[string]string) bool {
	var ahead []time.Duration // of the joiner, for each voter
	for _, m := range w.running() {
		if role := roles[m.id]; role != "" && role != "nonvoter" {
			ahead = append(ahead, time.Duration(m.clock.Load()-joiner.clock.Load()))
		}
	}
	slices.Sort(ahead)
	for i, last := range ahead[len(ahead)/2:] {
		if first := ahead[i]; last-first <= 30*time.Second && (first > time.Minute || last < -time.Minute) {
			return true
		}
	}
	return false
}

// differs says how the members as a node sees them are not what was acknowledged.
func (w *world) differs(roles map[string]string) (why string) {
	var faults []string
	for _, m := range w.running() {
		if m.ousted {
			faults = append(faults, m.id+" runs on, and its removal was acknowledged")
		}
		if role := roles[m.id]; role == "" || (role == "nonvoter") != m.cfg.NonVoter {
			faults = append(faults, fmt.Sprintf("%s is %q, and joined as a replica: %t", m.id, role, m.cfg.NonVoter))
		}
		delete(roles, m.id)
	}
	for _, id := range slices.Sorted(maps.Keys(roles)) {
		faults = append(faults, fmt.Sprintf("%s is %q, and was removed", id, roles[id]))
	}
	return strings.Join(faults, "; ")
}

// judgeAgreement: all other nodes come to agree on whether a node is a member.
func (w *world) judgeAgreement(about *member) {
	var views map[bool][]string
	if !awaitEach(100*time.Millisecond, levelWithin, func() bool {
		views = map[bool][]string{}
		for _, p := range w.alive() {
			if roles := w.roles(p); p.member != about && len(roles) > 0 {
				is := roles[about.id] != ""
				views[is] = append(views[is], p.member.id)
			}
		}
		return len(views) == 1
	}) {
		w.violate("membership", "after %s, %s is a member for %v, and none for %v", levelWithin, about.id, views[true], views[false])
	}
}

// askRemoval sends one request to remove a member, and judges the answer. The first such request
// for a member cannot find it unknown (P10), and a removed node gets nothing from the cluster.
func (n *nemesis) askRemoval(m *member, through *process, timeout time.Duration) wire.Answer {
	n.w.mu.Lock()
	certain := m.certain
	m.certain = false
	n.w.mu.Unlock()
	if n.random.IntN(3) == 0 { // the leader's answer may be lost
		defer time.AfterFunc(n.between(0, 2*time.Millisecond), func() { n.w.net.KillConns(through.member.id) }).Stop()
	}
	a := n.w.send(through, wire.Request{Method: http.MethodDelete, Path: "/v1/cluster/nodes/" + m.id, Timeout: timeout})
	n.w.note("%s is to be removed, through %s: %d %s", m.id, through.member.id, a.Status, a.Body)
	if certain && a.Code() == "node_not_found" {
		n.w.violate("membership", "%s was a member, and the first request to remove it is told that there is no such node", m.id)
	}
	n.w.mu.Lock()
	m.ousted = m.ousted || certain && a.Status/100 == 2
	n.w.mu.Unlock()
	if p := n.w.up(m); p != nil && a.Status/100 == 2 {
		if op, _ := n.w.ask(p, oracle.Op{
			Client: n.w.plan.clients + 1,
			Kind:   oracle.Take,
			Count:  1,
		}, "", heartbeat); op.Outcome == oracle.OK {
			n.w.violate("membership", "%s was removed, and still issues keys: %v", m.id, &op)
		}
	}
	return a
}

// office is a leader in its term.
type office struct {
	leader *process
	term   uint64
}

// office is the only one in the newest term; without a leader if there is none.
func (w *world) office() (o office) {
	for _, p := range w.alive() {
		term := p.disk.Log.Term()
		if _, leading := p.node.Age(); term > o.term || term == o.term && leading {
			if o = (office{term: term}); leading {
				o.leader = p
			}
		}
	}
	return o
}

var (
	// addReplica: a node joins that never votes.
	addReplica = &fault{
		name:  "a replica joins that does not vote",
		joins: true,
		run: func(n *nemesis, name string) {
			m := n.w.add(n.newID(), nil)
			m.cfg.NonVoter = true
			n.w.note("%s: %s", name, m.id)
			n.w.start(m)
			n.struck = await(n.between(time.Second, 5*time.Second), func() bool { return n.roleOf(m) == "nonvoter" })
		},
	}
	// removeJoiner: a node is removed about when it is promoted, while the disks are slow
	// and a follower lags.
	removeJoiner = &fault{
		name:  "a removal during a promotion, with slow disks",
		joins: true,
		run: func(n *nemesis, name string) {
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
		},
	}
)
