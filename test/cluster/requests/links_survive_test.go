package requests

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// awkward contains URLs that must be returned unchanged, byte for byte.
var awkward = []string{
	"http://example.com/",
	"https://example.com/a%2Fb?q=%00&x=a+b#frag",
	"https://пример.испытание/путь?ключ=значение",
	"https://example.com/" + strings.Repeat("x", 2000),
	"https://example.com/\"quotes\"<tags>\\back|pipe{}",
	"https://example.com/e\u0301-nicht-normalisiert",
}

// Any one node, the leader or a follower, loses its data directory right after the acknowledgement.
func TestP3_AcknowledgedLinksSurviveTheLossOfANode(t *testing.T) {
	t.Parallel()
	for _, loss := range []string{"leader", "follower"} {
		t.Run(loss, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, 3, nil)
				lost := c.WaitLeader()
				if loss == "follower" {
					lost = c.Followers(lost)[0]
				}
				links := map[string]string{}
				for _, url := range awkward {
					for _, id := range c.Up() {
						links[harness.MustCreate(t, c.Node(id), harness.LinkTo(url))] = url
					}
					links[harness.MustCreate(t, c.Node(lost), harness.AliasTo(fmt.Sprintf("my-alias-%d", len(links)), url))] = url
				}
				c.Wipe(lost)
				c.WaitLeader()
				c.CheckLinks(t, links)

				// The emptied node joins as a new one and gets all links.
				if err := c.Node(c.Up()[0]).Remove(harness.Patient(t), lost, false); err != nil {
					t.Fatal(err)
				}
				c.RunJoining(lost, nil)
				c.WaitRole(t, lost, harness.Voter)
				c.CheckLinks(t, links)
				c.WaitEqual(t)
			})
		})
	}
}

func TestP3_ADeletedLinkStaysDeletedAndItsKeyUsed(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		key := harness.MustCreate(t, c.Node("n1"), harness.LinkTo("http://example.com/"))
		if o := harness.Delete(harness.Patient(t), c.Node("n2"), key); o.Err != nil {
			t.Fatal(o.Err)
		}
		for _, id := range c.Up() {
			if _, _, err := c.Node(id).Link(harness.Patient(t), cluster.Linearizable, key); !errors.Is(err, fsm.ErrLinkDeleted) {
				t.Errorf("on %s: got %v, want ErrLinkDeleted", id, err)
			}
		}
		o := harness.Create(harness.Patient(t), c.Node("n3"), harness.AliasTo(key, "http://example.org/"), nil)
		if !errors.Is(o.Err, fsm.ErrAliasTaken) {
			t.Errorf("its key as an alias: got %v, want ErrAliasTaken", o.Err)
		}
		o = harness.Create(harness.Patient(t), c.Node("n3"), &pb.CreateLink{TakenKey: key, Link: &pb.Link{Url: "http://example.org/"}}, nil)
		if !errors.Is(o.Err, fsm.ErrKeyBound) {
			t.Errorf("its key bound again: got %v, want ErrKeyBound", o.Err)
		}
	})
}
