package mistakes

import (
	"context"
	"errors"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
)

// setUpAgain: all members lose their disks at once. Configuration management starts them again and repeats the
// shop's set-up, while the clients keep calling. Nobody may get a key until the admin has restored a backup.
//
// Elsewhere the machines have AutoInit, because the guards against a second cluster must hold without this one.
func (a *admin) setUpAgain() {
	saved := a.checkpoint()
	backup := a.takeBackup()
	a.trade(a.members...)

	a.kill(a.members...)
	saved.absorb(a.goBackTo(saved))
	a.reinstall()

	// The books still name the lost cluster, so each key is a violation.
	a.start(a.members...)
	for range 2 {
		a.repeatSetUp()
		a.trade(a.members...)
		a.interrupt()
		time.Sleep(a.upTo(2 * time.Second))
	}
	a.repeatSetUp()

	a.lull.Store(true)
	time.Sleep(requestTimeout) // for the requests in flight
	a.check()
	a.restore(a.pick(a.members), backup)

	a.locked(func() {
		for _, m := range a.members {
			m.cfg.AutoInit = a.defaults.AutoInit
		}
	})
}

// reinstall gives the stopped members empty disks, and settings that list today's voters.
func (a *admin) reinstall() {
	a.note("all disks are lost")
	clear(a.shelf)

	voters := a.voters()
	initial := map[string]string{}
	for _, m := range voters {
		initial[m.id()] = m.addr()
	}

	for _, m := range a.members {
		a.change(m, sound, func() {
			m.disk = newDisk()
			m.cfg.AutoInit = false
			if m.isVoter() {
				m.cfg.InitialCluster, m.cfg.Join = initial, nil
			} else {
				m.cfg.InitialCluster, m.cfg.Join = nil, addrsOf(voters)
			}
		})
	}
}

// repeatSetUp sends the shop's set-up to each member, until that member says that the cluster is not initialized.
func (a *admin) repeatSetUp() {
	for _, m := range a.members {
		a.ask([]*machine{m}, func(ctx context.Context, node *cluster.Node) error {
			_, err := node.CreateKeyspace(ctx, shopSpace(orderSpace, orderPrefix), nil)
			if err == nil {
				a.fail("one cluster", "%s has no data, and accepts the set-up", m)
			}
			if errors.Is(err, cluster.ErrNotInitialized) {
				return nil
			}
			return err
		})
	}
}
