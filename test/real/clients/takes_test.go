package clients

import (
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// takes checks that codes are issued once and with their terms, and that ordinary keys do not pay for that.
func (s subject) takes(cases *group, front *proxy) {
	create := func(t *testing.T, kind string, redeemable bool) (name string) {
		name = kind + "-" + s.name
		space := client.NewKeyspace{Name: name, Prefix: name, Alphabet: "digits", Length: 6, Redeemable: redeemable}
		if _, err := s.admin.CreateKeyspace(t.Context(), space); err != nil {
			t.Fatal(err)
		}
		return name
	}

	cases.run("a lost take without terms issues its codes once", func(t *testing.T) {
		space := create(t, "lost", true)
		for _, o := range []order{{Keyspace: space, Count: 3}, {Token: s.tokenFor(t, space), Count: 1}} {
			o.Op, o.Addrs = "take", front.script(after(cut), pass, after(page(502)), pass).addrs
			s.want(t, o, ok, "")
			s.want(t, o, ok, "")
			o.Addrs = front.script(after(cut), unauthorized).addrs
			s.settle(t, o, s.want(t, o, unknown, "unauthorized"))
		}
		if got, err := s.admin.Keyspace(t.Context(), space); err != nil || got.Codes.Issued != 12 {
			t.Errorf("got %+v (%v), want 12 issued codes", got.Codes, err)
		}
	})

	// takeThrice takes keys three times with a new client. It counts the takes that went through the log, and those
	// with an idempotency key.
	takeThrice := func(t *testing.T, space string) (logged, keyed int64, visits []int) {
		var indexes, keys atomic.Int64
		script := front.script(func(w http.ResponseWriter, r *http.Request, forward func() response) {
			got := forward()
			indexes.Add(int64(len(got.header["X-Kgs-Index"])))
			keys.Add(int64(len(r.Header["Idempotency-Key"])))
			got.write(w)
		})
		for range 3 {
			s.want(t, order{Op: "take", Keyspace: space, Count: 2, Addrs: script.addrs}, ok, "")
		}
		return indexes.Load(), keys.Load(), script.visits() // the visits last, so that they include all that was counted
	}

	cases.run("ordinary keys do not go through the log", func(t *testing.T) {
		for _, space := range []string{"", create(t, "fast", false)} {
			// A stalled machine causes retries, which must go through the log. The number of visits does not show them,
			// because the first attempt may never reach the proxy. But a retry goes to the next node.
			var logged, keyed int64
			check.Until(t, patience, func() (bool, string) {
				var visits []int
				logged, keyed, visits = takeThrice(t, space)
				return slices.Equal(visits, []int{0, 0, 0}), fmt.Sprintf("the client asked the nodes %v", visits)
			})

			// Older nodes log every take with a key.
			if logged > 0 || keyed > 1 {
				t.Errorf("%q: %d of 3 takes were logged, and %d had an idempotency key", space, logged, keyed)
			}
		}
	})

	cases.run("a take warns of guessable codes", func(t *testing.T) {
		if r := s.want(t, order{Op: "take", Keyspace: create(t, "small", true), Count: 2000}, ok, ""); r.Warning == "" {
			t.Error("no warning")
		}
	})

	cases.run("codes start at a given time", func(t *testing.T) {
		at := time.Now().AddDate(1, 0, 0).Truncate(time.Millisecond)
		taken := s.want(t, order{Op: "issue", Count: 1, Uses: 1, NotBefore: at}, ok, "")
		state := s.wantState(t, taken.Keys[0], "not_yet")
		if !taken.NotBefore.Equal(at) || !state.NotBefore.Equal(at) {
			t.Errorf("the take has the start %v and the code %v, want %v", taken.NotBefore, state.NotBefore, at)
		}
		s.want(t, order{Op: "redeem", Key: taken.Keys[0], Reference: "early"}, failed, "code_not_yet")
	})

	cases.run("codes expire at a given time", func(t *testing.T) {
		at := time.Now().AddDate(1, 0, 0).Truncate(time.Millisecond)
		taken := s.want(t, order{Op: "issue", Count: 1, Uses: 1, ExpiresAt: at}, ok, "")
		if !taken.ExpiresAt.Equal(at) {
			t.Errorf("the take reports the expiry %v, want %v", taken.ExpiresAt, at)
		}
		if !s.wantState(t, taken.Keys[0], "valid").Expires {
			t.Error("the code never expires")
		}
	})
}
