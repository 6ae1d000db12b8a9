package cluster_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Key spaces whose first keys take long do not hold up who wants keys, or a link, of
// another one through the same follower.
func TestSlowKeySpacesDoNotHoldUpOthers(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		leader := c.Node(c.WaitLeader())
		through := c.Node(c.Followers(leader.ID())[0])
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		take := func(ctx context.Context, space string) error {
			_, err := through.TakeKeys(ctx, cluster.TakeRequest{Keyspace: space, Count: 1})
			return err
		}
		link := func(ctx context.Context, spaces ...string) error {
			var requests []cluster.CreateRequest
			for _, space := range spaces {
				create := &pb.CreateLink{Keyspace: space, Link: &pb.Link{Url: "http://example.com/"}}
				requests = append(requests, cluster.CreateRequest{Create: create})
			}
			for _, o := range through.CreateLinks(ctx, requests) {
				if o.Err != nil {
					return o.Err
				}
			}
			return nil
		}

		var slow sync.WaitGroup
		var releases []func()
		for _, length := range []int{5, 7, 8, 9, 10} {
			space := fmt.Sprintf("new%d", length)
			if _, err := through.CreateKeyspace(ctx, &pb.CreateKeyspace{Keyspace: &pb.Keyspace{Name: space, Alphabet: keyspace.Base62, Length: uint32(length)}}, nil); err != nil {
				t.Fatal(err)
			}
			release, err := leader.HoldLeases(space)
			if err != nil {
				t.Fatal(err)
			}
			releases = append(releases, release)
			for name, ask := range map[string]func() error{
				"keys":  func() error { return take(ctx, space) },
				"links": func() error { return link(ctx, space, "", space) },
			} {
				slow.Go(func() {
					if err := ask(); err != nil {
						t.Errorf("%s of %s: %v", name, space, err)
					}
				})
			}
		}
		synctest.Wait()

		soon, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if err := take(soon, ""); err != nil {
			t.Errorf("keys of the default key space: %v", err)
		}
		if err := link(soon, ""); err != nil {
			t.Errorf("a link of the default key space: %v", err)
		}
		for _, release := range releases {
			release()
		}
		slow.Wait()
	})
}
