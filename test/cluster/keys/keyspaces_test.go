package keys

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

var vouchers = &pb.CreateKeyspace{Keyspace: &pb.Keyspace{
	Name:     "vouchers",
	Alphabet: keyspace.Alphabets["crockford32"],
	Length:   10,
	Prefix:   "V-",
	Check:    true,
}}

var sevenDigits = &pb.CreateKeyspace{Keyspace: &pb.Keyspace{Name: "d7", Alphabet: "0123456789", Length: 7}}

// A link created through one node can be read through every other node, in every spelling of its key or
// alias, even if that node has not applied the creation yet.
func TestCaseInsensitiveKeyspace(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.WaitLeader()
		c.WaitNewestCommands(t)
		others := c.Followers(leader)
		one, other := c.Node(others[0]), c.Node(others[1])
		r := &pb.CreateKeyspace{Keyspace: &pb.Keyspace{
			Name:            "codes",
			Alphabet:        keyspace.Alphabets["lowercase"],
			Length:          8,
			CaseInsensitive: true,
		}}
		if made := harness.MustCreateKeyspace(t, one, r); !made.New || !made.Stats.CaseInsensitive {
			t.Fatalf("created %+v, want New = true and Stats.CaseInsensitive = true", made)
		}
		found := func(n *cluster.Node, key, url string) {
			t.Helper()
			for _, written := range []string{key, strings.ToUpper(key), strings.ToUpper(key[:2]) + key[2:]} {
				if at, link, err := n.Link(harness.Patient(t), cluster.Local, written); err != nil || at != key || link.Url != url {
					t.Fatalf("%s through %s: got %s, %v, %v; want at = %s, link.Url = %q and no error",
						written, n.ID(), at, link, err, key, url)
				}
			}
		}
		for i := range 20 {
			url := fmt.Sprint("http://example.com/", i)
			key := harness.MustCreate(t, one, &pb.CreateLink{Keyspace: "codes", Link: &pb.Link{Url: url}})
			found(other, key, url)
			if o := harness.Create(harness.Patient(t), other, harness.AliasTo(strings.ToUpper(key), "http://example.com/other"), nil); !errors.Is(o.Err, fsm.ErrAliasTaken) {
				t.Fatalf("an alias is %s, of %s: got %v; want ErrAliasTaken", o.Key, key, o.Err)
			}
		}
		taken, _ := harness.MustTakeOf(t, other, "codes", 1)
		free := taken[0]
		if o := harness.Create(harness.Patient(t), one, &pb.CreateLink{
			TakenKey: strings.ToUpper(free),
			Keyspace: "codes",
			Link:     &pb.Link{Url: "http://example.com/bound"},
		}, nil); o.Err != nil || o.Key != free {
			t.Fatalf("bound %s as %s: %v", free, o.Key, o.Err)
		}
		found(c.Node(leader), free, "http://example.com/bound")
		alias := harness.MustCreate(t, one, harness.AliasTo("AbCdEfGh", "http://example.com/alias"))
		if alias != "abcdefgh" {
			t.Fatalf(`the alias is %s, want "abcdefgh"`, alias)
		}
		found(other, alias, "http://example.com/alias")
		c.WaitEqual(t)
		c.Isolate(other.ID()) // it can find the link on its own
		found(other, alias, "http://example.com/alias")
		c.Heal()
		if o := harness.Delete(harness.Patient(t), other, "ABCDEFGH"); o.Err != nil || o.Key != alias {
			t.Fatalf("deleted %s: %v; want %s and no error", o.Key, o.Err, alias)
		}
		if _, _, err := other.Link(harness.Patient(t), cluster.Local, "aBCDEfGH"); !errors.Is(err, fsm.ErrLinkDeleted) {
			t.Fatalf("got %v, want ErrLinkDeleted", err)
		}
		c.WaitEqual(t)
	})
}

// A key space exists on every node as soon as its creation has been acknowledged. Its keys can be used in
// every way: taken through each node and across leaders, in small and large numbers, inspected, bound,
// generated for links, and returned.
func TestKeyspaceThroughAllNodes(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.WaitLeader()
		others := c.Followers(leader)
		for i, id := range append(others, leader) { // a follower may not know of it yet
			r := proto.CloneOf(vouchers)
			r.Keyspace.Name, r.Keyspace.Prefix = fmt.Sprint("vouchers", i), fmt.Sprintf("V%d", i)
			if made := harness.MustCreateKeyspace(t, c.Node(others[0]), r); !made.New || made.Stats.Size != 1<<50 {
				t.Fatalf("created %+v, want New = true and Stats.Size = %v", made, 1<<50)
			}
			harness.MustTakeOf(t, c.Node(id), r.Keyspace.Name, 1)
			again, err := c.Node(id).CreateKeyspace(harness.Patient(t), r, harness.Idem(r.Keyspace.Name))
			if err != nil || again.New {
				t.Fatalf("the same again: got %+v, %v; want New = false and no error", again, err)
			}
		}
		seen := map[string]bool{}
		take := func(id string, count int) (keys []string, receipt []byte) {
			keys, receipt = harness.MustTakeOf(t, c.Node(id), "vouchers0", count)
			for _, key := range keys {
				if seen[key] || len(key) != 13 || !strings.HasPrefix(key, "V0") {
					t.Fatalf(`took %s, taken before: %v; want seen[key] = false, len(key) = 13 and the prefix "V0" in key`,
						key, seen[key])
				}
				seen[key] = true
			}
			return keys, receipt
		}
		for _, count := range []int{1, 1, 7, 90, 4000, 30_000} {
			for _, id := range c.Up() {
				take(id, count)
			}
		}
		c.TransferTo(t, others[0])
		keys, receipt := take(leader, 3)
		n := c.Node(others[1])
		if state, err := n.Key(harness.Patient(t), cluster.Linearizable, "vouchers0", keys[0]); err != nil || state.Row == nil {
			t.Fatalf("got %+v, %v; want Row set and no error", state, err)
		}
		mistyped := keys[0][:4] + string(vouchers.Keyspace.Alphabet[(strings.IndexByte(vouchers.Keyspace.Alphabet, keys[0][4])+1)%32]) + keys[0][5:]
		want := "check character"
		if _, err := n.Key(harness.Patient(t), cluster.Linearizable, "vouchers0", mistyped); !errors.Is(err, fsm.ErrNotInKeyspace) ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("mistyped: got %v, want ErrNotInKeyspace with %q", err, want)
		}
		bound := &pb.CreateLink{TakenKey: keys[0], Keyspace: "vouchers0", Link: &pb.Link{Url: "http://example.com/"}}
		if key := harness.MustCreate(t, n, bound); key != keys[0] {
			t.Fatalf("bound %s to %s", keys[0], key)
		}
		made := harness.MustCreate(t, n, &pb.CreateLink{Keyspace: "vouchers0", Link: &pb.Link{Url: "http://example.com/"}})
		if seen[made] || !strings.HasPrefix(made, "V0") {
			t.Errorf("the link's key is %s", made)
		}
		if o := n.ReturnKeys(harness.Patient(t), "", receipt, keys, nil); !errors.Is(o.Err, fsm.ErrNotReturnable) {
			t.Errorf("a bound key was returned: got %+v, want ErrNotReturnable", o)
		}
		if o := n.ReturnKeys(harness.Patient(t), "", receipt, keys[1:], nil); o.Err != nil || o.Count != 2 {
			t.Errorf("returned %+v, want Count = 2 and no error", o)
		}
		if _, err := n.TakeKeys(harness.Patient(t), cluster.TakeRequest{Keyspace: "nope", Count: 1}); !errors.Is(err, fsm.ErrKeyspaceNotFound) {
			t.Errorf("keys of an unknown key space: got %v, want ErrKeyspaceNotFound", err)
		}
		if o := harness.Create(harness.Patient(t), n, &pb.CreateLink{Keyspace: "nope", Link: &pb.Link{Url: "http://example.com/"}}, nil); !errors.Is(o.Err, fsm.ErrKeyspaceNotFound) {
			t.Errorf("a link with a key of an unknown key space: got %v, want ErrKeyspaceNotFound",
				o.Err)
		}
	})
}

// A node that does not know a key space asks the leader before it reports an error.
func TestKeyspaceOnANodeThatWasCutOff(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.WaitLeader()
		away := c.Followers(leader)[0]
		c.Isolate(away)
		harness.MustCreateKeyspace(t, c.Node(leader), sevenDigits)
		if _, err := c.Node(away).TakeKeys(harness.Within(t, 200*time.Millisecond), cluster.TakeRequest{Keyspace: "d7", Count: 1}); !errors.Is(err, cluster.ErrNoLeader) {
			t.Errorf("while it is cut off: got %v, want ErrNoLeader", err)
		}
		c.Heal()
		harness.MustTakeOf(t, c.Node(away), "d7", 1)
	})
}

// P4: an alias that is older than its key space is neither issued nor bound, no
// matter how the keys are taken.
func TestAliasBeforeItsKeyspace(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		n := c.Node("n2")
		early := map[string]bool{}
		for i := range 200 {
			early[harness.MustCreate(t, n, harness.AliasTo(fmt.Sprintf("%07d", 1234567+i*99), "http://example.com/early"))] = true
		}
		harness.MustCreateKeyspace(t, n, sevenDigits)
		taken := 0
		for taken < 400_000 { // of 10 million: 8 of the aliases would be among them
			keys, err := n.TakeKeys(harness.Patient(t), cluster.TakeRequest{Keyspace: "d7", Count: 100_000})
			if err != nil {
				t.Fatal(err)
			}
			for _, key := range harness.List(keys) {
				if early[key] {
					t.Fatalf("the alias %s was issued", key)
				}
				taken++
			}
		}
		for key := range early {
			want := "http://example.com/early"
			if _, link, err := n.Link(harness.Patient(t), cluster.Linearizable, key); err != nil || link.Url != want {
				t.Fatalf("%s: got %v, %v; want Url = %q and no error", key, link, err, want)
			}
			o := harness.Create(harness.Patient(t), n, &pb.CreateLink{
				TakenKey: key,
				Keyspace: "d7",
				Link:     &pb.Link{Url: "http://example.com/late"},
			}, nil)
			if !errors.Is(o.Err, fsm.ErrKeyNotTaken) {
				t.Fatalf("%s was bound: got %+v, want ErrKeyNotTaken", key, o)
			}
		}
	})
}

// P4: an alias is older than a case-insensitive key space, and there are many links. The alias cannot be
// created again in another case. All aliases are claimed even if nobody requests one.
func TestAliasBeforeACaseInsensitiveKeyspace(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.WaitLeader()
		c.WaitNewestCommands(t)
		n := c.Node(c.Followers(leader)[0])
		for range 3 { // one command searches 10,000 links
			for _, o := range n.CreateLinks(harness.Patient(t), slices.Repeat([]cluster.CreateRequest{{Create: harness.LinkTo("http://example.com/")}}, 7_000)) {
				if o.Err != nil {
					t.Fatal(o.Err)
				}
			}
		}
		harness.MustCreate(t, n, harness.AliasTo("zanzibar", "http://example.com/early"))
		harness.MustCreateKeyspace(t, n, &pb.CreateKeyspace{Keyspace: &pb.Keyspace{
			Name:            "codes",
			Alphabet:        keyspace.Alphabets["uppercase"],
			Length:          8,
			CaseInsensitive: true,
		}})
		if o := harness.Create(harness.Patient(t), n, harness.AliasTo("Zanzibar", "http://example.com/late"), nil); !errors.Is(o.Err, fsm.ErrAliasTaken) {
			t.Fatalf("created again: got %+v, want ErrAliasTaken", o)
		}
		harness.MustCreateKeyspace(t, n, sevenDigits)
		check.AwaitTrue(t, "all aliases are claimed", func() bool {
			row, err := n.Machine().Keyspace("d7")
			return err == nil && row.ClaimFrom == ""
		})
		c.WaitEqual(t)
	})
}

// Keys with blocked words are never issued, and cannot be bound by a client that guesses them.
func TestBlocklist(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		n := c.Node("n1")
		r := proto.CloneOf(sevenDigits)
		r.Keyspace.Blocklist = []string{"123", "777", "99" + "9"}
		harness.MustCreateKeyspace(t, n, r)
		blocked := keyspace.NewBlocklist(r.Keyspace.Blocklist)
		given := map[string]bool{}
		for _, count := range []int{1, 100, 3000, 60_000} {
			for _, i := range []*pb.IdempotencyKey{nil, harness.Idem(fmt.Sprint(count))} {
				keys, err := n.TakeKeys(harness.Patient(t), cluster.TakeRequest{
					Keyspace:    "d7",
					Count:       count,
					Idempotency: i,
				})
				if err != nil || keys.Count() != count {
					t.Fatalf("%d keys, want %d: %v", keys.Count(), count, err)
				}
				for _, key := range harness.List(keys) {
					if blocked.Blocks([]byte(key)) || given[key] {
						t.Fatalf("%s was issued", key)
					}
					given[key] = true
				}
			}
		}
		for i := range 2000 {
			key := fmt.Sprintf("123%04d", i)
			if state, err := n.Key(harness.Patient(t), cluster.Linearizable, "d7", key); err != nil || state.Row == nil {
				continue
			}
			o := harness.Create(harness.Patient(t), n, &pb.CreateLink{
				TakenKey: key,
				Keyspace: "d7",
				Link:     &pb.Link{Url: "http://example.com/"},
			}, nil)
			if !errors.Is(o.Err, fsm.ErrKeyNotTaken) {
				t.Fatalf("%s was bound: got %+v, want ErrKeyNotTaken", key, o)
			}
			return
		}
		t.Error("no blocked key was leased")
	})
}

// anotherLeader alternately transfers leadership and kills the leader.
func anotherLeader(t *testing.T, c *harness.Cluster, time int) {
	if time%2 == 0 {
		c.Transfer(t)
		return
	}
	leader := c.WaitLeader()
	c.Kill(leader)
	c.Restart(leader)
}

// P1: no key of many key spaces is issued twice while leaders are killed and moved. Unused key
// spaces have no buffered keys.
func TestManyKeyspacesAcrossLeaders(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		const spaces = 40
		name := func(i int) string { return fmt.Sprint("s", i) }
		for i := range spaces {
			r := &pb.CreateKeyspace{Keyspace: &pb.Keyspace{
				Name:     name(i),
				Alphabet: "0123456789",
				Length:   6,
				Prefix:   fmt.Sprintf("p%02d-", i),
			}}
			harness.MustCreateKeyspace(t, c.Node("n1"), r)
		}
		var mu sync.Mutex
		seen := map[string]bool{}
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		var clients sync.WaitGroup
		for i := range 6 {
			clients.Go(func() {
				for k := 0; ctx.Err() == nil; k++ {
					harness.Think()
					space := name((k*7 + i) % (spaces / 2)) // the other half is never used
					up := c.Up()
					n := c.Node(up[i%len(up)])
					if n == nil {
						continue
					}
					keys, err := n.TakeKeys(harness.Within(t, harness.ClientDeadline), cluster.TakeRequest{Keyspace: space, Count: 1 + k%50})
					if err != nil {
						continue
					}
					mu.Lock()
					for _, key := range harness.List(keys) {
						if seen[key] {
							t.Errorf("%s of %s was issued twice", key, space)
						}
						seen[key] = true
					}
					mu.Unlock()
				}
			})
		}
		count := func() int {
			mu.Lock()
			defer mu.Unlock()
			return len(seen)
		}
		for i := range 4 {
			goal := count() + 2000
			check.Await(t, "more keys", func() error {
				if count() < goal {
					return errors.New("no more keys are issued")
				}
				return nil
			})
			anotherLeader(t, c, i)
		}
		stop()
		clients.Wait()
		stats, err := c.Node("n1").Keyspaces(harness.Patient(t), cluster.Linearizable)
		if err != nil || len(stats) != spaces+1 {
			t.Fatalf("%d key spaces, %v; want %v and no error", len(stats), err, spaces+1)
		}
		for _, s := range stats[1+spaces/2:] {
			if s.Buffered != 0 || s.Generated != 0 {
				t.Errorf("the unused key space %s has %d buffered and %d generated keys; want 0 and 0",
					s.Name, s.Buffered, s.Generated)
			}
		}
	})
}
