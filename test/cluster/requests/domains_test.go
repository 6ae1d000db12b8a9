package requests

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Each domain and link is created once while the leader dies, and no generated key appears in two domains.
func TestDomainsWhileTheLeaderDies(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.WaitLeader()
		node, ctx := c.Node(c.Followers(leader)[0]), harness.Within(t, harness.ClientDeadline)
		var clients sync.WaitGroup
		var generated sync.Map
		added := make(chan struct{}, 12)
		fill := func(domain string) {
			_, outcome := node.PutDomain(ctx, &pb.PutDomain{Name: domain, Create: true}, nil)
			if added <- struct{}{}; outcome.Err != nil {
				t.Error(outcome.Err)
			}
			for _, alias := range []string{"", "shared", ""} {
				o := node.CreateLinks(ctx, []cluster.CreateRequest{{Create: &pb.CreateLink{
					Domain: domain,
					Alias:  alias,
					Link:   &pb.Link{Url: "https://a.example/"},
				}}})[0]
				got, key := fsm.SplitID(o.Key)
				if _, twice := generated.LoadOrStore(key, true); o.Err != nil || got != domain || twice && alias == "" {
					t.Errorf("%s in %s: %v", o.Key, domain, o.Err)
				}
			}
		}
		for i := range cap(added) {
			clients.Go(func() { fill(fmt.Sprintf("d%d.example", i)) })
			if i < 6 {
				<-added
			}
		}
		c.Kill(leader)
		clients.Wait()
		c.Restart(leader)
		c.WaitEqual(t)
		rows, err := c.Node(leader).Machine().Domains()
		if err != nil ||
			len(rows) != 1+cap(added) ||
			slices.ContainsFunc(rows[1:], func(d *pb.Domain) bool { return d.Links != 3 }) {
			t.Errorf("got %v, %v; want %d domains, and 3 links in each added one",
				rows, err, 1+cap(added))
		}
	})
}

// A domain's key space applies as soon as the change is acknowledged, also through a node that has not applied it.
func TestNewLinksUseTheKeySpaceOfTheirDomainAtOnce(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitNewestCommands(t)
		id := c.WaitLeader()
		leader, follower := c.Node(id), c.Node(c.Followers(id)[0])
		ctx := harness.Within(t, harness.ClientDeadline)

		for _, name := range []string{"a", "b", "c"} {
			space := keyspace.Space{Alphabet: keyspace.Base62, Length: 6, Prefix: name + "-"}
			if _, err := leader.CreateKeyspace(ctx, &pb.CreateKeyspace{Keyspace: harness.WithForm(space, &pb.Keyspace{Name: name})}, nil); err != nil {
				t.Fatal(err)
			}
			if _, o := leader.PutDomain(ctx, &pb.PutDomain{Name: fsm.DefaultDomain, Keyspace: &name}, nil); o.Err != nil {
				t.Fatal(o.Err)
			}

			create := &pb.CreateLink{Link: &pb.Link{Url: "https://a.example/" + name}, FindIfExists: name == "b"}
			o := follower.CreateLinks(ctx, []cluster.CreateRequest{{Create: create}})[0]
			if o.Err != nil || !strings.HasPrefix(o.Key, space.Prefix) {
				t.Errorf("key = %q, %v; want one of the key space %s", o.Key, o.Err, name)
			}
			if create.Keyspace != "" {
				t.Errorf("the caller's request now names the key space %q, want it unchanged", create.Keyspace)
			}
		}
	})
}
