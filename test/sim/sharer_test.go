package sim

import (
	"math/rand/v2"
	"net/http"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

func TestOnlyANodeWithoutALeaderMayMissAnExtension(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		w := newWorld(newPlan(0, 0), logger)
		defer w.close()
		w.form()
		stop := make(chan struct{})
		defer close(stop)
		go w.watchContacts(stop)

		s := &sharer{w: w, random: rand.New(rand.NewPCG(1, 1)), links: &sharedLinks{}}
		leader, follower := w.leader(), (&nemesis{w: w, random: s.random}).follower()
		made, a := s.ask(leader, oracle.Op{Kind: oracle.Create, URL: "https://shared.example/", Limits: `{"ttl":"2s"}`})
		if made == nil {
			t.Fatalf("no link: %s", a.Body)
		}
		time.Sleep(5 * time.Second)
		visit := func(when string, link *sharedLink, want int) {
			t.Helper()
			w.violations = nil
			if redirected := s.visit(follower, link, nil); redirected || len(w.violations) != want {
				t.Errorf("%s: redirected = %t, violations = %v; want a refusal and %d", when, redirected, w.violations, want)
			}
		}
		tomorrow := w.today().Add(24 * time.Hour)
		visit("behind, with a leader", &sharedLink{key: made.Key, expires: tomorrow, extended: 1 << 40}, 1)

		for _, m := range w.running() {
			w.net.Cut(m.id, follower.member.id)
			w.net.Cut(follower.member.id, m.id)
		}
		link := &sharedLink{key: made.Key, expires: made.Expires}
		s.extend(leader, link)
		if !link.expires.After(made.Expires) {
			t.Fatal("the link is not extended")
		}
		expectCutOff := func(when string, want bool) {
			t.Helper()
			if got := follower.contact.isCutOff(); got != want {
				t.Errorf("%s: isCutOff = %t, want %t", when, got, want)
			}
		}

		// By now raft has forgotten the leader, but a visitor must still wait for the next one.
		time.Sleep(4 * heartbeat)
		expectCutOff("just cut off", false)
		visit("just cut off", link, 0)
		expectCutOff("cut off for long", true)
		visit("cut off for long", link, 0)
		visit("cut off, but not behind", &sharedLink{key: made.Key, expires: tomorrow}, 1)
		m := follower.member
		w.end(follower, 100)
		w.start(m)
		if !await(time.Second, func() bool {
			follower = w.up(m)
			return follower != nil
		}) {
			t.Fatal("the follower does not restart")
		}
		visit("cut off and just restarted", link, 0)

		w.heal()
		time.Sleep(10 * time.Second)
		expectCutOff("after the cut", false)
		if a := w.send(follower, wire.Request{
			Method:  http.MethodGet,
			Path:    "/" + made.Key,
			Timeout: patience,
		}); a.Status != http.StatusFound {
			t.Errorf("after the cut: got %d %s; want a.Status = %v",
				a.Status, a.Body, http.StatusFound)
		}
	})
}
