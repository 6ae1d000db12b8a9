package sim

import (
	"context"
	"errors"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/sim/disk"
)

// rejoin: the disk of a node is damaged, and the node rejoins,
// while others die. It may be killed in the middle of it, and tries again.
var rejoin = &fault{
	name:  "a damaged node is wiped and rejoins",
	alone: true,
	run: func(n *nemesis, name string) {
		members := n.w.running()
		if len(members) < 3 || !n.whole() {
			return
		}
		m := members[n.random.IntN(len(members))]
		n.w.stands(m, ill)
		n.killNow(name, keepUnsynced, m)
		n.struck = false
		n.w.note("%s: %s finds %s", name, m.id, n.damage(m.disk))
		if n.random.IntN(2) == 0 { // with its usual flags it must not go on
			n.w.start(m)
			if !await(startsWithin, m.process.isDead) {
				n.w.violate("membership", "%s runs for %s on a damaged disk", m.id, startsWithin)
				return
			}
		}
		if n.random.IntN(2) == 0 {
			if p := n.other(m); p != nil {
				n.running.Go(func() { n.kill(name, keepUnsynced, 2*time.Second, p) })
			}
		}
		var err error
		if !awaitEach(100*time.Millisecond, 2*levelWithin, func() bool {
			err = n.wipe(m)
			return err == nil
		}) {
			n.w.violate("membership", "%s cannot rejoin within %s, though all others are well: %v", m.id, 2*levelWithin, err)
			return
		}
		n.running.Wait()
		n.struck = true
		n.w.note("%s: %s has rejoined", name, m.id)
		n.w.mu.Lock()
		m.disks++
		m.knows = 0
		m.changes = nil
		m.standing = joining
		n.w.mu.Unlock()
		n.w.start(m)
	},
}

// startsWithin is how long a node may need to find that its disk is damaged.
const startsWithin = 10 * time.Second

// damage spoils a disk, and says what.
func (n *nemesis) damage(d *disk.Disk) string {
	if n.random.IntN(2) == 0 {
		d.DamageLog()
		return "a damaged log"
	}
	d.DamageState()
	return "a damaged state"
}

// wipe is what `kgs serve --wipe-and-rejoin` does before it starts the node. It may be
// killed meanwhile.
func (n *nemesis) wipe(m *member) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	cfg, host := m.cfg, n.w.net.Node(m.id)
	defer host.Kill()
	cfg.Disk, cfg.Network = m.disk, host
	left := make(chan *disk.Disk, 1)
	if unsynced := n.random.IntN(3) * 40; n.random.IntN(2) == 0 {
		dies := time.AfterFunc(n.between(0, 3*time.Millisecond), func() {
			host.Kill()
			left <- m.disk.Crash(unsynced, m.random)
			cancel()
		})
		defer dies.Stop()
	}
	rejoined, err := cluster.Rejoin(ctx, cfg)
	if ctx.Err() != nil {
		m.disk = <-left
		return errors.New("it was killed meanwhile")
	}
	if err != nil {
		return err
	}
	m.cfg.InitialCluster, m.cfg.Join = nil, rejoined.Join
	m.disk.Log.Clear()
	return nil
}
