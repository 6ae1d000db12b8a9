package mistakes

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// copyOf copies the disk of a member: while it runs, or between a stop and a start.
func (a *admin) copyOf(m *machine) (d *disk) {
	cold := a.oneIn(2)
	if cold {
		a.stop(m)
	}
	a.note("the disk of %s is copied", m)
	a.locked(func() { d = m.disk.copy() })
	if cold {
		a.awaitWhole()
	}
	return d
}

// backUp puts a copy of a member's disk on the shelf.
func (a *admin) backUp(m *machine) { a.shelf[m] = append(a.shelf[m], a.copyOf(m)) }

// letLearn gives the members time to learn each other's news.
func (a *admin) letLearn() { time.Sleep(learnsWithin + time.Second) }

// oldCopy: the disk of a member is restored from a copy.
func (a *admin) oldCopy() {
	m := a.pick(a.members)
	if copied := a.those(a.members, func(m *machine) bool {
		return a.shelf[m] != nil
	}); len(copied) > 0 && !a.oneIn(3) {
		m = a.pick(copied)
	} else if a.oneIn(3) { // the copy lacks a process, and no entry
		a.lull.Store(true)
		time.Sleep(requestTimeout)
		a.stop(m)
		a.note("the disk of %s is copied", m)
		a.shelf[m] = []*disk{m.disk.copy()}
		a.start(m)
		time.Sleep(a.defaults.Heartbeat * 3)
	} else {
		a.backUp(m)
	}
	a.letLearn()
	a.upset(m)
	right, old := m.disk, a.shelf[m][a.random.IntN(len(a.shelf[m]))]
	a.note("%s is restored from a copy", m)
	a.change(m, stale, func() { m.disk = old.copy() })
	a.lull.Store(false)
	a.startWitnessed(m)
	a.awaitEnd(m)
	a.kill(a.some(0, without(a.members, m))...) // the witnesses too
	a.linger()
	a.costs.doubts++ // the leader may have truncated the copy's last entry
	a.replace(m, right, true)
}

// twin is a new machine with the settings of a member, at another address.
func (a *admin) twin(of *machine, d *disk) *machine {
	m := a.newMachine(of.id(), a.newAddr())
	a.locked(func() {
		m.disk, m.cfg.NonVoter, m.cfg.Join, m.cfg.InitialCluster = d, of.cfg.NonVoter, of.cfg.Join, maps.Clone(of.cfg.InitialCluster)
		if m.cfg.InitialCluster != nil {
			m.cfg.InitialCluster[m.id()] = m.addr()
		}
	})
	return m
}

// clones: a staging system is made from copies of some or all disks, runs for a while, and is deleted.
func (a *admin) clones() {
	originals := a.some(1, a.members)
	if a.oneIn(2) {
		originals = a.members
	}
	var clones []*machine
	for _, m := range originals {
		clones = append(clones, a.twin(m, a.copyOf(m)))
	}
	if len(clones) > 1 && a.oneIn(2) { // their settings name each other
		a.locked(func() {
			for _, m := range clones {
				m.cfg.InitialCluster, m.cfg.Join = nil, addrsOf(without(clones, m))
			}
		})
	}
	if len(a.members) == 1 { // it has nobody to ask
		a.stands(apart, clones...)
		a.start(clones...)
	} else {
		a.stands(stale, clones...)
		a.start(clones...)
		a.awaitEnd(clones...)
	}
	if a.oneIn(2) {
		time.Sleep(a.upTo(3 * time.Second))
		a.kill(clones...)
	}
	a.upset()
	a.linger()
	a.kill(clones...)
}

// leftBehind: a member moves to another machine with a copy of its disk. Later the old machine boots again.
func (a *admin) leftBehind() {
	old := a.pick(a.members)
	a.stop(old)
	m := a.twin(old, old.disk.copy())
	a.members[slices.Index(a.members, old)] = m
	a.readdress(nil)
	a.stands(sound, m)
	a.awaitWhole()
	a.letLearn()
	a.upset()
	a.stands(stale, old)
	if len(a.those(without(a.members, m), runsIntact)) == 0 {
		a.start(a.pick(without(a.members, m)))
		time.Sleep(time.Millisecond)
	}
	a.startWitnessed(old)
	a.awaitEnd(old)
	a.linger()
	a.kill(old)
}

// lostDisks: members start with their usual settings and empty disks. The disks are lost, or
// were only not mounted.
func (a *admin) lostDisks() {
	lost := []*machine{a.pick(a.members)}
	if founders := a.those(a.members, func(m *machine) bool {
		return m.cfg.InitialCluster != nil
	}); a.oneIn(2) && len(founders) > 0 {
		if lost = founders; len(lost) == len(a.members) {
			a.grow(true)
		}
	}
	a.letLearn()
	a.upset(lost...)
	right := map[*machine]*disk{}
	for _, m := range lost {
		a.note("%s has an empty disk", m)
		right[m] = m.disk
		a.empty(m)
	}
	a.startWitnessed(lost...)
	a.linger()
	if !a.canSpare(lost...) || a.oneIn(4) {
		for _, m := range lost {
			a.change(m, sound, func() { m.disk = right[m] })
		}
		return
	}
	for _, m := range lost {
		a.remove(m)
		if a.hasOutdatedSettings(m, without(a.members, lost...)) { // an empty node must not guess its cluster
			a.joinsOthers(m)
		}
	}
}

// hasOutdatedSettings reports whether the settings would join none of the members, or have another id at one's address.
func (a *admin) hasOutdatedSettings(m *machine, members []*machine) bool {
	for id, addr := range m.cfg.InitialCluster {
		if slices.ContainsFunc(a.members, func(other *machine) bool {
			return other.addr() == addr && other.id() != id
		}) {
			return true
		}
	}
	return m.cfg.Join != nil && !slices.ContainsFunc(members, func(other *machine) bool {
		return slices.Contains(m.cfg.Join, other.addr())
	})
}

// losses are the files and folders that a data directory may lose.
var losses = [][]string{
	{"raft/"}, {"raft/log/"}, {"raft/", "state/", "snapshots/"}, {"raft/", "state/"}, {"node.json"}, {"snapshots/"}, {"state/"},
}

// lostFiles: a member loses some files of its data directory.
func (a *admin) lostFiles() {
	m, lost := a.pick(a.members), losses[a.random.IntN(len(losses))]
	a.upset(m)
	right := m.disk.copy()
	a.note("%s loses %s", m, strings.Join(lost, ", "))
	a.change(m, damaged, func() { m.disk.remove(lost...) })
	a.start(m)
	a.linger()
	await(endsWithin, func() bool { return isReady(a.nodeOf(m)) || len(a.those([]*machine{m}, hasEnded)) > 0 })
	switch {
	case len(a.those([]*machine{m}, hasEnded)) == 0:
	case len(a.members) == 1 && (lost[0] == "node.json" || lost[0] == "snapshots/"): // its state is complete
		a.kill(m)
		a.recover(m)
		a.stands(sound, m)
	default:
		a.replace(m, right, lost[0] != "node.json")
	}
}
