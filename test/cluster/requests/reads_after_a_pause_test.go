package requests

import (
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// A leader that was frozen finds old answers of its followers when it continues. They do not prove that it
// still leads, because another leader may have accepted writes in the meantime. The test delays the answers
// and gives the leader a long lease: a frozen process does not notice that time passes.
func TestP6_AnswersFromBeforeAPauseProveNothing(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		const pause = 4 * time.Second // raft waits 5 s for an answer
		c := harness.New(t, 3, nil)
		for _, id := range []string{"n1", "n2", "n3"} { // n1 forms the cluster
			cfg := c.Config(id)
			if id == "n3" {
				cfg.Heartbeat, cfg.Election = 10*pause, 10*pause
			}
			c.RunWith(cfg)
		}
		old := c.TransferTo(t, "n3")
		r := newRegister(t, old)
		start := time.Now()
		for _, other := range c.Followers("n3") {
			c.Net.Delay(other, "n3", pause)
		}
		<-time.After(pause / 100) // answers are in transit
		for _, other := range c.Followers("n3") {
			c.Net.Cut("n3", other)
		}
		if !r.write(harness.Patient(t), c.Node(c.WaitLeaderOther("n3"))) {
			t.Fatal("the new leader accepted no write")
		}
		<-time.After(pause - pause/20 - time.Since(start)) // shortly before the answers arrive
		if _, leading := old.Age(); !leading {
			t.Fatal("the old leader has already stepped down: the test has proved nothing")
		}
		r.read(harness.Within(t, pause), old)
		c.Heal()
		if !r.read(harness.Patient(t), old) {
			t.Error("the read after the pause failed")
		}
	})
}
