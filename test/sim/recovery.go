package sim

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// maxRecoveries of a run: each burns a margin, like a restore.
const maxRecoveries = 2

// lostMajority: a majority is lost for good, and an admin goes on with the newest survivor,
// as the documentation has it. Only what the survivor lacks may be lost. Some of the others
// come back with their data, one at a time, and are refused.
var lostMajority = &fault{
	name:  "a majority is lost for good",
	alone: true,
	run: func(n *nemesis, name string) {
		members := n.w.running()
		if len(n.w.lives) == maxRecoveries || len(members) < 2 || !n.whole() {
			return
		}
		n.random.Shuffle(len(members), func(i, j int) { members[i], members[j] = members[j], members[i] })
		survivors, lost := members[:len(members)/2], members[len(members)/2:]
		if n.random.IntN(3) > 0 { // they miss the newest entries, or have some that nobody else has
			n.apart(name, survivors, lost, n.between(100*time.Millisecond, 4*time.Second))
		}
		late, space := &printer{w: n.w, printed: map[string]bool{}}, fmt.Sprint("late", len(n.w.lives))
		opened := late.open(n.w.leader(), space)
		n.killNow(name, n.random.IntN(3)*40, lost...)
		time.Sleep(n.between(0, 3*time.Second)) // the survivors still redirect
		n.killNow(name+", and the survivors stop", n.random.IntN(3)*40, survivors...)
		time.Sleep(10 * time.Millisecond) // for who sees them end
		n.struck = false
		survivor, last, err := n.recover(members, survivors)
		if err != nil {
			n.w.violate("recovery", "%s cannot go on alone: %v", survivor.id, err)
			return
		}
		n.w.mu.Lock()
		for _, m := range members {
			m.gone = m != survivor
		}
		n.w.mu.Unlock()
		n.w.note("%s: %s goes on alone after %d", name, survivor.id, last)
		n.w.start(survivor)
		if why := n.w.write(backWithin); why != "" {
			n.w.violate("liveness", "%s is the whole cluster, and does not write within %s: %s", survivor.id, backWithin, why)
			return
		}
		n.struck = true
		n.w.resumeKeyspaces(n.w.up(survivor))
		n.w.counts.fault("a key space is lost and created again", opened && late.open(n.w.up(survivor), space))
		for _, m := range members {
			if m != survivor {
				n.returns(name, m)
			}
		}
	},
}

// resumeKeyspaces confirms that no key space is missing, and resumes the suspended ones. Their lists are empty, because
// the margin must cover the few keys that their users take, unless the key space is nearly used up: the margin is at
// most half of the keys that are left. The printer resumes its key spaces itself.
func (w *world) resumeKeyspaces(p *process) {
	if p == nil {
		return
	}
	w.send(p, wire.Request{Method: http.MethodPost, Path: "/v1/cluster/confirm-keyspaces", Timeout: patience})

	var list struct{ Keyspaces []suspendable }
	w.send(p, wire.Request{Method: http.MethodGet, Path: "/v1/keyspaces?all=true", Timeout: patience}).Decode(&list)
	for _, space := range list.Keyspaces {
		if space.Suspension == "" || printerSpace.MatchString(space.Name) {
			continue
		}
		if space.Left >= marginSuffices || w.listInUse(p, space.Name, w.keysTakenFrom(space.Name)) {
			w.counts.fault("a key space is resumed", w.resume(p, space))
		}
	}
}

// marginSuffices is the number of keys left, and so burned, from which the margin covers what a recovery loses.
const marginSuffices = 1000

func (w *world) keysTakenFrom(name string) (keys []string) {
	for _, op := range w.history.Ops() {
		if op.Kind == oracle.Take && op.Keyspace == name {
			keys = append(keys, op.GotKeys...)
		}
	}
	return keys
}

// listInUse sends the list that a suspended key space waits for, and reports whether all of it has arrived.
func (w *world) listInUse(p *process, name string, keys []string) bool {
	for part := range slices.Chunk(keys, fsm.MaxExclude) {
		body := wire.Object("keyspace", name, "keys", part, "in_use", true)
		if w.send(p, wire.Request{Method: http.MethodPost, Path: "/v1/keys/exclude", Body: body, Timeout: patience}).Status != http.StatusOK {
			return false
		}
	}
	return true
}

// suspendable is what a resume needs of a key space.
type suspendable struct {
	Name, Suspension string
	Left             uint64
}

// resume reports whether it has ended a suspension.
func (w *world) resume(p *process, space suspendable) bool {
	request := wire.Request{
		Method:  http.MethodPatch,
		Path:    "/v1/keyspaces/" + space.Name,
		Body:    wire.Object("resume", space.Suspension),
		Timeout: patience,
	}
	return w.send(p, request).Status == http.StatusOK
}

// apart cuts all links between two groups for a while, which ends with what comes next.
func (n *nemesis) apart(name string, left, right []*member, d time.Duration) {
	for _, a := range left {
		for _, b := range right {
			n.w.net.CutBoth(a.id, b.id)
		}
	}
	n.w.note("%s: for %s %d nodes are cut off", name, d, len(left))
	time.Sleep(d)
}

// recover does what `kgs cluster recover` does on the survivor with the newest entry.
func (n *nemesis) recover(members, survivors []*member) (newest *member, last uint64, err error) {
	var most cluster.Survivor
	for _, m := range survivors {
		stopped, err := openStopped(m)
		if err != nil {
			return m, 0, err
		}
		found := stopped.Survivor()
		if newest == nil ||
			found.LastTerm > most.LastTerm ||
			found.LastTerm == most.LastTerm && found.LastIndex > most.LastIndex {
			newest, most = m, found
		}
		if err := stopped.Close(); err != nil {
			return m, 0, err
		}
	}
	recovery := &oracle.Recovery{
		At:    n.w.now(),
		Began: n.w.history.Tick(),
		Last:  most.LastIndex,
		Index: most.LastIndex + 2,
	}
	n.w.endLife(recovery, members, newest)
	stopped, err := openStopped(newest)
	if err != nil {
		return newest, 0, err
	}
	if err := stopped.Recover(cluster.Floors{}); err != nil {
		return newest, 0, err
	}
	if err := stopped.Close(); err != nil {
		return newest, 0, err
	}
	recovery.Ended = n.w.history.Tick()
	n.w.intruder.forget(recovery.Shared)
	return newest, most.LastIndex, nil
}

func openStopped(m *member) (*cluster.Stopped, error) {
	cfg := m.cfg
	cfg.Disk = m.disk
	return cluster.OpenStopped(cfg)
}

// returns has one of the lost nodes come back: with its data, which the others must refuse;
// or with an empty disk, and it joins; or a new node takes its place.
func (n *nemesis) returns(name string, m *member) {
	switch n.random.IntN(3) {
	case 0:
		other := n.w.add(n.newID(), nil)
		n.w.note("%s: %s stays away, %s joins", name, m.id, other.id)
		n.w.start(other)
		return
	case 1:
		if err := n.outwrite(m); err != nil {
			n.w.violate("liveness", "the recovered cluster does not overtake %s: %v", m.id, err)
			return
		}
		n.w.note("%s: %s comes back with its data", name, m.id)
		n.w.mu.Lock()
		m.gone, m.standing = false, foreign
		n.w.mu.Unlock()
		n.w.start(m)
		m.process.draining.Store(true) // what it shows is gone: nobody is to ask it
		if !await(refusedWithin, m.process.isDead) {
			n.w.violate("membership", "%s was lost, and runs for %s beside the cluster that went on without it", m.id, refusedWithin)
		}
		n.w.end(m.process, keepUnsynced)
	}
	n.w.note("%s: %s joins with an empty disk", name, m.id)
	n.joinEmpty(m)
}

// outwrite writes until the recovered cluster has more entries than a lost node, which only then must yield.
func (n *nemesis) outwrite(lost *member) error {
	stopped, err := openStopped(lost)
	if err != nil {
		return err
	}
	last := stopped.Survivor().LastIndex
	if err := stopped.Close(); err != nil {
		return err
	}

	for deadline := time.Now().Add(outwrittenWithin); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
		leader := n.w.leader()
		isAhead := leader != nil && leader.node.Machine().Applied() > last
		if n.w.write(backWithin) == "" && isAhead {
			return nil
		}
	}
	return fmt.Errorf("no change after index %d within %s", last, outwrittenWithin)
}

// outwrittenWithin is much longer than the survivor can have missed entries.
const outwrittenWithin = time.Minute

// refusedWithin is how long a node may run that is no member any more.
const refusedWithin = 15 * time.Second
