package clients

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// vouchers is the redeemable key space of the cluster.
const vouchers = "vouchers"

// issue takes codes directly at the nodes.
func (s subject) issue(t *testing.T, label string, count, uses int) result {
	t.Helper()
	return s.want(t, order{Op: "issue", Label: label, Count: count, Uses: uses}, ok, "")
}

// wantState checks what the client says about a code.
func (s subject) wantState(t *testing.T, code, state string, references ...string) result {
	t.Helper()
	r := s.want(t, order{Op: "verify", Key: code}, ok, "")
	slices.Sort(r.References)
	if r.State != state || !slices.Equal(r.References, references) {
		t.Errorf("%s is %s with the references %q, want %s with %q", code, r.State, r.References, state, references)
	}
	return r
}

// codes checks the calls for redeemable codes, also with a lost response.
func (s subject) codes(cases *group, front *proxy) {
	lossy := func() []string { return front.script(after(cut), pass).addrs }

	cases.run("codes are redeemed and undone", func(t *testing.T) {
		const first, second = "1 & ü", "2"
		label := s.name + " & ü"
		taken := s.want(t, order{Op: "issue", Label: label, Count: 3, Uses: 2, TTL: "24h", Addrs: lossy()}, ok, "")
		code := taken.Keys[0]
		if r := s.wantState(t, code, "valid"); r.Label != label ||
			r.Take != taken.Take ||
			r.UsesLeft != 2 ||
			!r.Expires {
			t.Errorf("got %+v; want Label = %q, Take = %q, UsesLeft = 2 and Expires = true",
				r, label, taken.Take)
		}
		for _, reference := range []string{first, first, second} {
			s.want(t, order{Op: "redeem", Key: code, Reference: reference, Addrs: lossy()}, ok, "")
		}
		s.want(t, order{Op: "redeem", Key: code, Reference: "3"}, failed, "code_redeemed")
		s.wantState(t, code, "redeemed", first, second)

		if r := s.want(t, order{
			Op:        "undo",
			Key:       code,
			Reference: first,
			Addrs:     lossy(),
		}, ok, ""); !r.Undone || r.UsesLeft != 1 {
			t.Errorf("the undo gave %+v, want Undone = true and UsesLeft = 1", r)
		}
		s.want(t, order{Op: "redeem", Key: code, Reference: first}, failed, "redemption_undone")
		s.wantState(t, code, "valid", second)

		for _, other := range taken.Keys[1:] {
			s.want(t, order{Op: "redeem", Key: other, Reference: second}, ok, "")
		}
		if r := s.want(t, order{
			Op:    "redemptions",
			Label: label,
			Addrs: front.script(pass, half, pass).addrs,
		}, ok, ""); !slices.Equal(r.References, []string{second, second, second}) {
			t.Errorf("the redemptions are %q, want %q",
				r.References, []string{second, second, second})
		}
		// The lost response has not issued codes of its own.
		if r := s.want(t, order{Op: "counts", Label: label}, ok, ""); r.Issued != 3 || r.Take != taken.Take {
			t.Errorf("the label has %+v, want Issued = 3 and Take = %q", r, taken.Take)
		}
	})

	cases.run("a repeated redemption is a replay", func(t *testing.T) {
		key := s.name + "-replay"
		code := s.issue(t, key, 1, 1).Keys[0]
		s.want(t, order{Op: "redeem", Key: code, Reference: "1", IdempotencyKey: key}, ok, "")
		if r := s.do(t, order{Op: "redeem", Key: code[1:], Reference: "1", IdempotencyKey: key}); r.Outcome == ok {
			t.Error("a mistyped code was redeemed")
		}
		for _, o := range []order{{Key: code}, {Key: code, IdempotencyKey: key}, {Key: strings.ToLower(code), IdempotencyKey: key}} {
			var replayed atomic.Bool
			o.Op, o.Reference = "redeem", "1"
			o.Addrs = front.script(func(w http.ResponseWriter, _ *http.Request, forward func() response) {
				got := forward()
				replayed.CompareAndSwap(false, got.header.Get("Idempotent-Replay") == "true")
				got.write(w)
			}).addrs
			s.want(t, o, ok, "")
			if !replayed.Load() {
				t.Errorf("%s with the idempotency key %q is not marked as a replay", o.Key, o.IdempotencyKey)
			}
		}
	})

	cases.run("the caller sees a replay", func(t *testing.T) {
		taken := s.issue(t, s.name+"-seen", 1, 1)
		for _, op := range []string{"redeem", "undo", "revoke code", "revoke"} {
			script := front.script(pass)
			o := order{Op: op, Key: taken.Keys[0], Reference: "1", Take: taken.Take, Addrs: script.addrs}
			// On a stalled machine, the first call may get the response to its own retry.
			if first := s.want(t, o, ok, ""); first.Replayed && len(script.visits()) == 1 {
				t.Errorf("the first %s is a replay, want none", op)
			}
			if !s.want(t, o, ok, "").Replayed {
				t.Errorf("the second %s is no replay, want one", op)
			}
		}
	})

	cases.run("codes are revoked", func(t *testing.T) {
		taken := s.issue(t, s.name+"-revoked", 2, 1)
		s.want(t, order{Op: "revoke code", Key: taken.Keys[0], Addrs: lossy()}, ok, "")
		s.wantState(t, taken.Keys[0], "revoked")
		s.wantState(t, taken.Keys[1], "valid")
		if r := s.want(t, order{Op: "revoke take", Take: taken.Take, Addrs: lossy()}, ok, ""); r.Revoked != 2 {
			t.Errorf("revoked %d codes, want 2", r.Revoked)
		}
		s.want(t, order{Op: "redeem", Key: taken.Keys[1], Reference: "1"}, failed, "code_revoked")
		s.wantState(t, taken.Keys[0][1:], "mistyped")
		// Verifying changes nothing, so its outcome is never unknown.
		s.want(t, order{
			Op:    "verify",
			Key:   taken.Keys[0],
			Addrs: front.script(after(cut), unauthorized).addrs,
		}, failed, "unauthorized")
	})

	cases.run("an undo stops a redemption with an unknown outcome", func(t *testing.T) {
		code := s.issue(t, s.name+"-canceled", 1, 1).Keys[0]
		redeem := order{Op: "redeem", Key: code, Reference: "1", Addrs: front.script(cut, unauthorized).addrs}
		s.want(t, redeem, unknown, "unauthorized")
		if r := s.want(t, order{Op: "undo", Key: code, Reference: "1"}, ok, ""); r.Undone {
			t.Errorf("the undo gave %+v", r)
		}
		redeem.Addrs = nil
		s.want(t, redeem, failed, "redemption_undone")
	})

	cases.run("a pool refuses codes", func(t *testing.T) {
		space := client.NewKeyspace{Name: s.name, Prefix: s.name + "-", Alphabet: "hex", Length: 12, Redeemable: true}
		if _, err := s.admin.CreateKeyspace(t.Context(), space); err != nil {
			t.Fatal(err)
		}
		s.want(t, order{Op: "pool", Keyspace: space.Name, Count: 20, Addrs: lossy()}, failed, "keyspace_redeemable")
		if got, err := s.admin.Keyspace(t.Context(), space.Name); err != nil ||
			got.Codes.Issued != 8 ||
			got.Codes.Revoked != 8 {
			t.Errorf("the pool has left %+v (%v), want one revoked take of 8", got.Codes, err)
		}
	})

	cases.run("orders race for a code", func(t *testing.T) {
		label := s.name + "-race"
		code := s.issue(t, label, 1, 1).Keys[0]
		var racers sync.WaitGroup
		orders, results := make([]order, 6), make([]result, 6)
		for i := range orders {
			orders[i] = order{
				Op:        "redeem",
				Key:       code,
				Reference: fmt.Sprint(i),
				Addrs:     front.script(after(page(502)), pass).addrs,
			}
			racers.Go(func() { results[i] = s.do(t, orders[i]) })
		}
		racers.Wait()
		if s.compareRedemptions(t, label, orders, results) != 1 {
			t.Errorf("nobody has redeemed the code: %+v", results)
		}
	})
}

// sufferRedemption is suffer for a redemption. Its code has a second use, which a retry must leave.
func (s subject) sufferRedemption(t *testing.T, addrs []string, timeout int64, label string) result {
	o := order{Op: "redeem", Key: s.issue(t, label, 1, 2).Keys[0], Reference: label, Addrs: addrs, TimeoutMS: timeout}
	r := s.do(t, o)
	s.compareRedemptions(t, label, []order{o}, []result{r})
	return r
}

// compareRedemptions repeats the redemptions with an unknown outcome. It checks that the cluster then has exactly
// those that have succeeded, and returns their number.
func (s subject) compareRedemptions(t *testing.T, label string, orders []order, results []result) int {
	final := slices.Clone(results)
	for i, o := range orders {
		o.Addrs, o.TimeoutMS = nil, 0
		for try := 0; final[i].Outcome == unknown && try < 5; try++ {
			if r := s.do(t, o); r.Outcome == ok || r.Code == "code_redeemed" {
				final[i] = r
			}
		}
	}
	stored := s.redeemed(t, label)
	for i, o := range orders {
		if r := final[i]; r.Outcome == unknown || (r.Outcome == ok) != (stored[o.Key] == o.Reference) {
			t.Errorf("%s for %s: the client reports %s, the cluster has %q: %s", o.Key, o.Reference, r.Outcome, stored[o.Key], r.Message)
		}
	}
	return len(stored)
}

// sell lets two orders race for one code after another, until the outage is over.
func (s subject) sell(t *testing.T, o *outage, successes *atomic.Int64) {
	label := s.name + "-outage"
	var orders []order
	var results []result
	for over := false; !over && !t.Failed(); {
		for _, code := range s.do(t, order{Op: "issue", Label: label, Count: 1, Uses: 1}).Keys {
			a, b := order{Op: "redeem", Key: code, Reference: "a"}, order{Op: "redeem", Key: code, Reference: "b"}
			rival := make(chan result)
			go func() { rival <- s.do(t, b) }()
			both := []result{s.do(t, a), <-rival}
			if both[0].Outcome == ok || both[1].Outcome == ok {
				successes.Add(1)
			}
			orders, results = append(orders, a, b), append(results, both...)
		}
		select {
		case <-o.over:
			over = true
		case <-time.After(100 * time.Millisecond):
		}
	}
	s.compareRedemptions(t, label, orders, results)
}
