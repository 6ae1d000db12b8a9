package mistakes

import (
	"maps"
	"time"
)

// readdress gives stopped machines new addresses, and writes them into the settings of all members.
// Members that run read their settings at their next start.
func (a *admin) readdress(to map[*machine]string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for m, addr := range to {
		m.cfg.ClusterAddr = addr
	}
	for _, m := range a.members {
		if m.cfg.InitialCluster == nil {
			if others := addrsOf(without(a.members, m)); others != nil {
				m.cfg.Join = others
			}
			continue
		}
		m.cfg.InitialCluster = maps.Clone(m.cfg.InitialCluster)
		for _, other := range a.members {
			if m.cfg.InitialCluster[other.id()] != "" {
				m.cfg.InitialCluster[other.id()] = other.addr()
			}
		}
	}
}

// stranger: a member's machine is replaced by one with the same address, an empty disk and a new id.
func (a *admin) stranger() {
	dead := a.pick(a.members)
	a.upset(dead)
	m := a.newMachine(a.newID(), dead.addr())
	m.cfg.Join, m.cfg.NonVoter = addrsOf(without(a.members, dead)), dead.cfg.NonVoter || a.oneIn(4)
	a.start(m)
	a.linger(dead)
	if !a.canSpare(dead) {
		a.kill(m)
		return
	}
	a.remove(dead)
	a.members = append(without(a.members, dead), m)
}

// wrongName: for a while, the name of a member that is down leads to another one.
func (a *admin) wrongName() {
	dead := a.pick(a.voters())
	a.upset(dead)
	others := without(a.members, dead)
	if running := a.those(others, runsIntact); len(running) > 0 {
		others = running
	}
	to := a.pick(others)
	a.note("the name of %s leads to %s", dead, to)
	a.wrongNames.Store(dead.addr(), to.addr())
	a.linger(dead)
	a.wrongNames.Clear()
}

// move: some or all members get new addresses.
func (a *admin) move() {
	movers, to := a.some(1, a.members), map[*machine]string{}
	if a.oneIn(3) {
		movers = a.members
	}
	for _, m := range movers {
		to[m] = a.newAddr()
	}
	a.relocate(movers, to)
}

// swap: members get each other's addresses, as containers do after a reboot.
func (a *admin) swap() {
	movers, to := a.some(2, a.members), map[*machine]string{}
	for i, m := range movers {
		to[m] = movers[(i+1)%len(movers)].addr()
	}
	a.relocate(movers, to)
}

// relocate restarts members at other addresses. Some take longer than others.
func (a *admin) relocate(movers []*machine, to map[*machine]string) {
	a.upset(movers...)
	a.readdress(to)
	a.start(a.some(1, movers)...)
	a.linger()
}

// loopbackJoiner: a new node on a machine of its own joins with the default address.
func (a *admin) loopbackJoiner() {
	m := a.newMachine(a.newID(), loopback)
	a.start(m)
	time.Sleep(time.Second + a.upTo(3*time.Second))
	a.upset()
	a.linger()
	a.stop(m)
	a.members = append(a.members, m)
	a.readdress(map[*machine]string{m: a.newAddr()})
}

// reusedMachine: members are removed, and one of their machines runs a new cluster under its old
// id and address. The settings of the others still name it.
func (a *admin) reusedMachine() {
	stays := a.pick(a.voters())
	leavers := a.some(1, without(a.members, stays))
	for _, m := range leavers {
		a.stands(waiting, m)
		a.remove(m)
		a.kill(m)
		a.members = without(a.members, m)
	}
	m := a.newMachine(leavers[0].id(), leavers[0].addr())
	m.cfg.Join, m.cfg.InitialCluster = nil, map[string]string{m.id(): m.addr()}
	a.awaitWhole()
	a.stands(apart, m)
	a.start(m)
	time.Sleep(2 * time.Second)
	a.upset(stays)
	a.start(stays)
	a.linger()
	time.Sleep(2 * time.Second)
	a.kill(m)
}
