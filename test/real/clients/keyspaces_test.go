package clients

import (
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// orderNumbers is the key space in the examples of the READMEs.
const orderNumbers = "orders"

// standalone creates a standalone key space of six digits, and returns its name.
func (s subject) standalone(t *testing.T, kind string) string {
	t.Helper()
	space := client.NewKeyspace{Name: kind + "-" + s.name, Alphabet: "digits", Length: 6, Standalone: true}
	if _, err := s.admin.CreateKeyspace(t.Context(), space); err != nil {
		t.Fatal(err)
	}
	return space.Name
}

// keyspaces checks the calls that exclude keys, inspect them and count them.
func (s subject) keyspaces(cases *group, front *proxy) {
	cases.run("excluded keys are summed up and never issued", func(t *testing.T) {
		space := s.standalone(t, "excluded")
		issued := s.want(t, order{Op: "take", Keyspace: space, Count: 1, IdempotencyKey: space}, ok, "").Keys[0]

		// Three requests: the first two have six invalid texts each, and the last one has the issued key twice.
		var keys []string
		var wantExamples []int
		for n := 0; len(keys) < 2*client.MaxExclude; n++ {
			key := fmt.Sprintf("%06d", n)
			if len(keys)%client.MaxExclude < 6 {
				key = "x"
				wantExamples = append(wantExamples, len(keys))
			}
			if key != issued {
				keys = append(keys, key)
			}
		}
		keys = append(keys, issued, issued)

		got := s.want(t, order{Op: "exclude", Keyspace: space, Keys: keys}, ok, "").Exclusion
		if got.Keyspace != space || got.New != len(keys)-13 || got.Known != 1 || got.Invalid != 12 {
			t.Errorf("got %s with %d new, %d known and %d invalid keys, want %s with %d, 1 and 12",
				got.Keyspace, got.New, got.Known, got.Invalid, space, len(keys)-13)
		}
		if !slices.Contains(got.MaybeIssued, issued) {
			t.Errorf("%d keys may have been issued, want %s among them", len(got.MaybeIssued), issued)
		}

		var examples []int
		for _, example := range got.InvalidExamples {
			examples = append(examples, example.Index)
			if example.Key != "x" || example.Reason == "" {
				t.Errorf("got the example %+v, want x with a reason", example)
			}
		}
		if !slices.Equal(examples, wantExamples[:10]) {
			t.Errorf("the examples have the indexes %v, want %v", examples, wantExamples[:10])
		}

		later, err := s.admin.Take(t.Context(), space, 1000)
		if err != nil {
			t.Fatal(err)
		}
		for _, key := range later.Keys {
			if slices.Contains(keys, key) {
				t.Errorf("the excluded key %s was issued", key)
			}
		}
	})

	cases.run("an exclusion revokes issued codes only if it says so", func(t *testing.T) {
		s.excludeIssuedCodes(t)
	})

	cases.run("an exclusion says that it revokes nothing", func(t *testing.T) {
		exclude := order{
			Op:       "exclude",
			Keyspace: s.standalone(t, "unrevoked"),
			Keys:     []string{"123456"},
			Addrs:    front.script(refuseRevokeIssued).addrs,
		}
		s.want(t, exclude, failed, "invalid_request")
	})

	cases.run("a failed exclusion reports its earlier requests", func(t *testing.T) {
		refuseLast := func(w http.ResponseWriter, r *http.Request, forward func() response) {
			if r.Method == http.MethodPost && r.ContentLength < client.MaxExclude {
				unauthorized(w, r, forward)
			} else {
				pass(w, r, forward)
			}
		}
		exclude := order{
			Op:       "exclude",
			Keyspace: s.standalone(t, "partly"),
			Keys:     slices.Repeat([]string{"123456"}, client.MaxExclude+1),
			Addrs:    front.script(refuseLast).addrs,
		}
		if got := s.want(t, exclude, failed, "unauthorized").Exclusion; got.New != 1 || got.Known != client.MaxExclude-1 {
			t.Errorf("got %+v, want the first %d keys", got, client.MaxExclude)
		}
	})

	cases.run("keys are inspected and counted", func(t *testing.T) {
		space := s.standalone(t, "counted")
		s.want(t, order{Op: "exclude", Keyspace: space, Keys: []string{"000001", "000002"}}, ok, "")
		key := s.want(t, order{Op: "take", Keyspace: space, Count: 3, IdempotencyKey: space}, ok, "").Keys[0]

		state := s.want(t, order{Op: "inspect", Keyspace: space, Key: key}, ok, "").KeyState
		if want, err := s.admin.Inspect(t.Context(), space, key); err != nil ||
			want.Lease == nil ||
			!reflect.DeepEqual(state, want) {
			t.Errorf("got %+v with %+v, want %+v with %+v (%v)", state, state.Lease, want, want.Lease, err)
		}
		if got := s.want(t, order{Op: "inspect", Keyspace: space, Key: "000001"}, ok, "").KeyState; !got.Excluded {
			t.Errorf("got %+v, want an excluded key", got)
		}
		s.want(t, order{Op: "inspect", Keyspace: space, Key: "1?#"}, failed, "not_in_keyspace")

		for _, op := range []string{"keyspace", "keyspaces"} {
			spaces := s.want(t, order{Op: op, Keyspace: space}, ok, "").Keyspaces
			at := slices.IndexFunc(spaces, func(k client.Keyspace) bool { return k.Name == space })
			if at < 0 {
				t.Fatalf("%s: got %+v, want %s", op, spaces, space)
			}
			// A new leader loses the keys in the buffer.
			if k := spaces[at]; !k.Standalone || k.Issued != 3 || k.Excluded != 2 || k.Left+k.Lost != 1_000_000-5 {
				t.Errorf("%s: got %+v, want a standalone key space with 3 issued and 2 excluded keys", op, k)
			}
		}
		s.want(t, order{Op: "keyspace", Keyspace: "none"}, failed, "keyspace_not_found")

		link := client.NewLink{URL: "https://example.org/", Keyspace: space}
		s.want(t, order{Op: "create", Links: []client.NewLink{link}}, failed, "keyspace_standalone")
	})

	cases.run("a long form has exact counts and unnumbered keys", func(t *testing.T) {
		space := client.NewKeyspace{Name: "long-" + s.name, Alphabet: "digits", Length: 32, Standalone: true}
		if _, err := s.admin.CreateKeyspace(t.Context(), space); err != nil {
			t.Fatal(err)
		}
		issued := s.want(t, order{Op: "take", Keyspace: space.Name, Count: 3, IdempotencyKey: space.Name}, ok, "").Keys[0]

		const foreign = "12345678901234567890123456789012"
		for _, key := range []string{issued, foreign} {
			got := s.want(t, order{Op: "inspect", Keyspace: space.Name, Key: key}, ok, "").KeyState
			if got.Key != key || got.Unnumbered != (key == foreign) {
				t.Errorf("got %+v for %s, want only %s to be unnumbered", got, key, foreign)
			}
		}
		if got := s.want(t, order{Op: "exclude", Keyspace: space.Name, Keys: []string{foreign}}, ok, "").Exclusion; got.Known != 1 {
			t.Errorf("got %+v, want one known key", got)
		}
		if got := s.want(t, order{Op: "keyspace", Keyspace: space.Name}, ok, "").Keyspaces[0]; got.Size != 9e15 || got.Left != 9e15-3 {
			t.Errorf("%d of %d keys are left, want all but 3 of 9e15", got.Left, got.Size)
		}
	})

	cases.run("a retired key space is listed only on request", func(t *testing.T) {
		space := client.NewKeyspace{Name: "retired-" + s.name, Alphabet: "digits", Length: 6, Standalone: true, NoLeadingZero: true}
		if _, err := s.admin.CreateKeyspace(t.Context(), space); err != nil {
			t.Fatal(err)
		}
		if _, err := s.admin.UpdateKeyspace(t.Context(), space.Name, client.KeyspaceChanges{Retired: new(true)}); err != nil {
			t.Fatal(err)
		}
		s.want(t, order{Op: "take", Keyspace: space.Name, Count: 1}, failed, "keyspace_retired")

		isIt := func(k client.Keyspace) bool { return k.Name == space.Name }
		if spaces := s.want(t, order{Op: "keyspaces"}, ok, "").Keyspaces; slices.ContainsFunc(spaces, isIt) {
			t.Errorf("got %+v, want no %s", spaces, space.Name)
		}
		all := s.want(t, order{Op: "all keyspaces"}, ok, "").Keyspaces
		if at := slices.IndexFunc(all, isIt); at < 0 || !all[at].Retired || !all[at].NoLeadingZero {
			t.Errorf("got %+v, want %s, retired and without a leading zero", all, space.Name)
		}
	})
}
