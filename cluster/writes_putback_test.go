package cluster_test

import (
	"errors"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// The key of a link in a domain is not issued again, and links for an unknown domain use up no keys.
func TestKeysOfLinksInDomains(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		n := c.Node(c.WaitLeader())
		if _, o := n.PutDomain(t.Context(), &pb.PutDomain{Name: "go.example", Create: true}, nil); o.Err != nil {
			t.Fatal(o.Err)
		}
		create := func(domain string) cluster.Outcome {
			link := &pb.CreateLink{Domain: domain, Link: &pb.Link{Url: "https://a.example/"}}
			return n.CreateLinks(t.Context(), []cluster.CreateRequest{{Create: link}})[0]
		}
		position := func(key string) uint64 {
			_, _, pos, ok, err := n.Machine().Locate("", key)
			if !ok || err != nil {
				t.Fatalf("%q: got %t, %v; want a key and no error", key, ok, err)
			}
			return pos
		}
		take := func() uint64 {
			keys, err := n.TakeKeys(t.Context(), cluster.TakeRequest{Count: 1})
			if err != nil {
				t.Fatal(err)
			}
			return position(string(keys.Bytes))
		}
		_, linked := fsm.SplitID(create("go.example").Key)
		taken := take()
		if taken == position(linked) {
			t.Errorf("%s has a link, and was issued again", linked)
		}
		if o := create("unknown.example"); !errors.Is(o.Err, fsm.ErrDomainNotFound) {
			t.Fatalf("got %v, want ErrDomainNotFound", o.Err)
		}
		if next := take(); next != taken+1 {
			t.Errorf("position %d follows %d: the refused link used up a key", next, taken)
		}
	})
}
