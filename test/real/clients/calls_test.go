package clients

import (
	"fmt"
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// calls checks each kind of call, also with a lost response.
func (s subject) calls(cases *group, front *proxy) {
	// lossy returns addresses at which the first response is lost.
	lossy := func() []string { return front.script(after(cut), pass).addrs }

	cases.run("keys", func(t *testing.T) {
		taken := s.want(t, order{Op: "take", Count: 5, Addrs: lossy()}, ok, "")
		back := order{Op: "return", Receipt: taken.Receipt, Keys: taken.Keys, Addrs: lossy()}
		if r := s.want(t, back, ok, ""); r.Returned != 5 {
			t.Errorf("returned %d keys, want 5", r.Returned)
		}
		again := order{Op: "take", Count: 2, IdempotencyKey: s.name}
		if a, b := s.want(t, again, ok, ""), s.want(t, again, ok, ""); len(a.Keys) != 2 || !slices.Equal(a.Keys, b.Keys) {
			t.Errorf("one idempotency key gave %v and %v; want 2 keys and a.Keys = %v",
				a.Keys, b.Keys, b.Keys)
		}
	})

	cases.run("a return in parts", func(t *testing.T) {
		back := order{Op: "return", Receipt: "r", Addrs: front.script(smallReturns()).addrs}
		for i := range 20_000 {
			back.Keys = append(back.Keys, fmt.Sprintf("%064d", i))
		}
		if r := s.want(t, back, ok, ""); r.Returned != len(back.Keys) {
			t.Errorf("returned %d keys, want %d", r.Returned, len(back.Keys))
		}
	})

	cases.run("pool", func(t *testing.T) {
		if r := s.want(t, order{Op: "pool", Count: 300, Addrs: lossy()}, ok, ""); len(r.Keys) != 300 {
			t.Errorf("got %d keys, want 300", len(r.Keys))
		}
		// The fourth key of eight starts the next request.
		if r := s.want(t, order{Op: "pool", Count: 4}, ok, ""); r.Returned != 12 {
			t.Errorf("the pool returned %d keys, want 12", r.Returned)
		}
	})

	cases.run("a pool asks for less if keys run out", func(t *testing.T) {
		exhausted := refusal(507, "keyspace_exhausted")
		s.want(t, order{Op: "pool", Count: 1, Addrs: front.script(exhausted, exhausted, exhausted, pass).addrs}, ok, "")
		if r := s.do(t, order{
			Op:    "pool",
			Count: 1,
			Addrs: front.script(exhausted).addrs,
		}); r.Code != "keyspace_exhausted" {
			t.Errorf("got %+v, want Code = %q", r, "keyspace_exhausted")
		}
	})

	cases.run("links", func(t *testing.T) {
		tag := s.name + " & ü"
		first := client.NewLink{URL: "https://example.org/ü?a=1&b", Alias: s.name + "-alias", Tags: []string{tag}}
		key := s.want(t, order{Op: "create", Links: []client.NewLink{first}, Addrs: lossy()}, ok, "").Lines[0].Key
		// The log's refusal shows that the lost attempt has created nothing.
		s.want(t, order{Op: "create", Links: []client.NewLink{first}, Addrs: lossy()}, failed, "alias_taken")

		links := append(newLinks(s.name, 0, 4), first)
		for i := range links {
			links[i].Tags = first.Tags
		}
		lines := s.want(t, order{Op: "batch", Links: links, Addrs: lossy()}, ok, "").Lines
		if len(lines) != 5 ||
			lines[3].URL != links[3].URL ||
			lines[4].Outcome != failed ||
			lines[4].Code != "alias_taken" {
			t.Errorf(`the batch gave %+v; want 5 lines, lines[3].URL = %q, lines[4].Outcome = %q and lines[4].Code = "alias_taken"`,
				lines, links[3].URL, failed)
		}
		if listed := s.want(t, order{
			Op:    "list",
			Tag:   tag,
			Addrs: front.script(pass, half, pass).addrs,
		}, ok, "").Lines; len(listed) != 5 {
			t.Errorf("the list has %+v, want exactly 5", listed)
		}

		s.want(t, order{Op: "update", Key: key, Title: "Grüße", Addrs: lossy()}, ok, "")
		if got := s.want(t, order{
			Op:    "get",
			Key:   key,
			Addrs: lossy(),
		}, ok, "").Lines[0]; got.Title != "Grüße" || got.URL != first.URL {
			t.Errorf(`got %+v, want Title = "Grüße" and URL = %q`, got, first.URL)
		}
		s.want(t, order{Op: "delete", Key: key, Version: 0}, failed, "link_changed")
		s.want(t, order{Op: "delete", Key: key, Version: 1, Addrs: lossy()}, ok, "")
		s.want(t, order{Op: "get", Key: key, Addrs: lossy()}, failed, "link_not_found")
		s.want(t, order{Op: "get", Key: lines[0].Key + "?#"}, failed, "link_not_found")
	})

	cases.run("the client stays with the node that answers", func(t *testing.T) {
		// On a stalled machine, the client asks further nodes, and its requests overtake each other.
		var visits []int
		for range 6 {
			script := front.script(page(502), pass)
			s.want(t, order{Op: "take", Count: 1, Addrs: script.addrs}, ok, "")
			s.want(t, order{Op: "take", Count: 1, Addrs: script.addrs}, ok, "")
			if visits = script.visits(); slices.Equal(visits, []int{0, 1, 1}) {
				return
			}
		}
		if len(visits) == 3 { // more visits mean that the machine is still slow
			t.Errorf("the client asked the nodes %v", visits)
		}
	})
}
