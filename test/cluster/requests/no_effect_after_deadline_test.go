package requests

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A request that still waits in a queue at its deadline never reaches the log, and its error says so.
func TestNothingIsProposedAfterItsDeadline(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		disks := harness.MemDisks{}
		c := harness.Start(t, 3, disks.Tune)
		leader := c.WaitLeader()
		harness.MustCreate(t, c.Node(leader), harness.LinkTo("https://a.example/"))
		errs := map[string]error{} // by alias
		try := func(id string, timeout time.Duration) {
			alias := fmt.Sprint("link-", len(errs))
			errs[alias] = harness.Create(harness.Within(t, timeout), c.Node(id), harness.AliasTo(alias, "https://a.example/"), nil).Err
		}
		for _, id := range c.Up() {
			try(id, -time.Second)
		}
		release := disks[leader].Hang()
		for range 2 * len(c.Up()) { // some requests are in flight while the others wait
			for _, id := range c.Up() {
				try(id, 20*time.Millisecond)
			}
		}
		release()
		<-time.After(5 * time.Second)
		known := 0
		for alias, err := range errs {
			if errors.Is(err, fsm.ErrOutcomeUnknown) {
				continue
			}
			known++
			if _, _, found := c.Node(leader).Link(harness.Patient(t), cluster.Linearizable, alias); err == nil || !errors.Is(found, fsm.ErrLinkNotFound) {
				t.Errorf("%s: the creation returned %v, the lookup %v", alias, err, found)
			}
		}
		if known <= len(c.Up()) {
			t.Errorf("%d of %d errors say that nothing happened: %v", known, len(errs), errs)
		}
	})
}

// The network can deliver a forwarded change long after its client has given up. If the client has repeated
// it with the same idempotency key, the late copy does not undo later changes.
func TestALateCopyOfARepeatedChangeHasNoEffect(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.Node(c.WaitLeader())
		follower := c.Node(c.Followers(leader.ID())[0])
		r := newRegister(t, follower)

		c.Net.Cut(follower.ID(), leader.ID())
		if r.write(harness.Within(t, harness.Heartbeat/4), follower) {
			t.Fatal("a write crossed the cut")
		}
		for range 2 {
			if !r.write(harness.Patient(t), leader) {
				t.Fatal("the leader accepted no write")
			}
		}
		<-time.After(time.Second)

		before := leader.Machine().Applied()
		c.Heal()
		check.AwaitTrue(t, "the late copy", func() bool { return leader.Machine().Applied() > before })
		if !r.read(harness.Patient(t), leader) {
			t.Error("the leader answered no read")
		}
	})
}
