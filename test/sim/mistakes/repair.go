package mistakes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
)

// repairedWithin is how long one step of a repair may take.
const repairedWithin = 30 * time.Second

// awaitWhole waits until all members run, are ready, and are listed as they are. Then they are sound.
func (a *admin) awaitWhole() {
	a.start(a.members...)
	var err error
	if !await(repairedWithin, func() bool {
		a.check()
		err = a.whole()
		return err == nil
	}) {
		a.fail("repair", "the cluster of %v is not whole within %s: %v", a.members, repairedWithin, err)
	}
	a.stands(sound, a.members...)
	a.noteVoters()
	a.judgeMajority()
	a.judgeLinks()

	if a.costs.areStepsDue {
		a.costs.areStepsDue = false
		a.followDisasterSteps()
	}
}

// whole returns what is missing.
func (a *admin) whole() error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*requestTimeout)
	defer cancel()
	nodes := map[*machine]*cluster.Node{}
	for _, m := range a.members {
		if nodes[m] = a.nodeOf(m); nodes[m] == nil {
			return fmt.Errorf("%s does not run", m)
		}
		for _, c := range nodes[m].Ready() {
			if !c.OK {
				return fmt.Errorf("%s is not ready: %s", m, c.Detail)
			}
		}
	}
	for _, asked := range a.members {
		status, err := nodes[asked].Status(ctx)
		if err != nil {
			return err
		}
		for _, m := range a.members {
			if len(status.Nodes) != len(a.members) ||
				!slices.ContainsFunc(status.Nodes, func(n cluster.NodeStatus) bool {
					return n.ID == m.id() &&
						n.Cluster == m.addr() &&
						n.Healthy &&
						(n.Role != cluster.RoleNonvoter) == m.isVoter()
				}) {
				return fmt.Errorf("%s is at %s, and %s lists %+v", m, m.addr(), asked, status.Nodes)
			}
		}
	}
	return nil
}

// canSpare reports whether the cluster can remove these members without their help.
func (a *admin) canSpare(lost ...*machine) bool {
	voters := a.voters()
	return len(without(voters, lost...)) > len(voters)/2
}

// remove removes a member through another one.
func (a *admin) remove(m *machine) {
	a.note("%s is removed", m)
	var err error
	if !await(repairedWithin, func() bool {
		a.check()
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		node := a.nodeOf(a.those(without(a.members, m), runsIntact)[0])
		if node == nil {
			return false
		}
		err = node.Remove(ctx, m.id(), false)
		return err == nil || errors.Is(err, cluster.ErrUnknownNode)
	}) {
		a.fail("repair", "%s cannot be removed within %s: %v", m, repairedWithin, err)
	}
}

// change changes the disk or the settings of a machine that is stopped.
func (a *admin) change(m *machine, as standing, do func()) {
	a.kill(m)
	a.locked(do)
	a.stands(as, m)
}

// joinsOthers replaces the initial cluster in the settings by the addresses of the other members.
func (a *admin) joinsOthers(m *machine) {
	a.change(m, waiting, func() { m.cfg.InitialCluster, m.cfg.Join = nil, addrsOf(without(a.members, m)) })
}

// empty gives a machine an empty disk. It goes on counting processes, for those who knew the old disk.
func (a *admin) empty(m *machine) {
	a.change(m, waiting, func() {
		starts := m.disk.starts
		m.disk = newDisk()
		m.disk.starts = starts
	})
}

// rejoin does what `kgs cluster rejoin` and the next start do, or else `kgs serve --wipe-and-rejoin`.
func (a *admin) rejoin(m *machine) {
	a.wipe(m)
	a.start(m)
}

// wipe is the part of rejoin before the node starts.
func (a *admin) wipe(m *machine) {
	a.joinsOthers(m)
	a.note("%s is wiped and rejoins", m)
	if a.oneIn(2) {
		a.requestRejoin(m)
	}
	if !a.isOrdinaryRejoin(m) {
		a.costs.doubts++
	}
	a.awaitRejoin(m)
}

// awaitRejoin repeats the rejoin of a stopped machine until it succeeds. The first try may be killed.
func (a *admin) awaitRejoin(m *machine) {
	err := errInterrupted
	if m.disk.memory != nil && a.oneIn(3) {
		t := a.newTool(m)
		a.planInterruption(t)
		err = a.runRejoin(t)
	}

	if err != nil && !awaitEach(time.Second, repairedWithin, func() bool {
		err = a.tryRejoin(m)
		return err == nil
	}) {
		a.fail("repair", "%s cannot rejoin: %v", m, err)
	}
	a.locked(func() { clear(m.disk.knows) })
}

// requestRejoin does what `kgs cluster rejoin` does on a stopped machine.
func (a *admin) requestRejoin(m *machine) {
	_, err := cluster.RequestRejoin(m.disk.mount(m.cfg))
	if err != nil {
		a.fail("repair", "%s cannot be prepared to rejoin: %v", m, err)
	}
}

func (a *admin) tryRejoin(m *machine) error { return a.runRejoin(a.newTool(m)) }

func (a *admin) runRejoin(t *tool) error {
	_, err := cluster.Rejoin(context.Background(), t.cfg)
	return a.finish(t, err)
}

// removeSuccessor follows the advice for a disk from before its node was replaced. That disk must not displace the
// member by itself.
func (a *admin) removeSuccessor(m *machine) {
	a.joinsOthers(m)
	if err := a.tryRejoin(m); !errors.Is(err, cluster.ErrRefused) ||
		!strings.Contains(err.Error(), "kgs cluster replace "+m.id()) {
		a.fail("repair", "%s rejoins with the disk of a former member: %v", m, err)
	}
	a.remove(m)
}

// replace repairs a member that has ended: its right disk turns up, or it rejoins, or it is
// removed and joins with an empty disk.
func (a *admin) replace(m *machine, right *disk, canRejoin bool) {
	switch {
	case !a.canSpare(m) || a.oneIn(4):
		a.note("%s gets its right disk back", m)
		a.change(m, sound, func() { m.disk = right })
	case canRejoin && !a.oneIn(3):
		a.kill(m)
		if m.disk.id() != right.id() {
			a.removeSuccessor(m)
		}
		a.rejoin(m)
	default:
		a.kill(m)
		a.remove(m)
		a.joinsOthers(m)
		a.empty(m)
	}
}
