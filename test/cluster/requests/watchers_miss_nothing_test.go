package requests

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"reflect"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

// front is the HTTP server of a node. It keeps its address across restarts of the node.
type front struct {
	t      *testing.T
	addr   string
	server *http.Server
}

func (f *front) run(n *cluster.Node) {
	f.t.Helper()
	s, err := httpapi.New(httpapi.Config{Service: n, BaseURL: "http://short.example", Open: true})
	if err != nil {
		f.t.Fatal(err)
	}
	listener, err := net.Listen("tcp", f.addr)
	if err != nil {
		f.t.Fatal(err)
	}
	f.server = &http.Server{Handler: s}
	go f.server.Serve(listener)
}

// kill resets the connections.
func (f *front) kill() { f.server.Close() }

// mirror is a client's copy of the links, built only from the changes that it watches.
type mirror struct {
	mu    sync.Mutex
	links map[string]client.Link
	seen  map[string]bool // ids of the changes seen so far
}

func (m *mirror) take(e client.Event) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if e.Kind == client.LogIndex {
		return nil
	}
	if m.seen[e.ID] {
		return fmt.Errorf("change %s was received twice", e.ID)
	}
	m.seen[e.ID] = true
	if _, known := m.links[e.Key]; known == (e.Kind == client.LinkCreated) {
		return fmt.Errorf("received %s of %s, but the link exists: %v", e.Kind, e.Key, known)
	}
	if e.Link != nil {
		m.links[e.Key] = *e.Link
	} else {
		delete(m.links, e.Key)
	}
	return nil
}

func (m *mirror) copied() map[string]client.Link {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.links)
}

// Clients watch the links through all nodes while links are created, changed and deleted, and while leaders
// die with their connections. In the end each client has exactly the existing links, and has received no
// change twice or out of order.
func TestWatchersMissNothingAcrossDeaths(t *testing.T) {
	t.Parallel()
	c := harness.Start(t, 3, nil)
	fronts := map[string]*front{}
	var addrs []string
	for _, id := range c.Up() {
		fronts[id] = &front{t: t, addr: ports.Reserve(t)}
		fronts[id].run(c.Node(id))
		defer func() { fronts[id].kill() }()
		addrs = append(addrs, "http://"+fronts[id].addr)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	var mirrors []*mirror
	for i := range addrs {
		own, err := client.New(client.Config{Addrs: append(addrs[i:len(addrs):len(addrs)], addrs[:i]...)})
		if err != nil {
			t.Fatal(err)
		}
		defer own.Close()
		m := &mirror{links: map[string]client.Link{}, seen: map[string]bool{}}
		mirrors = append(mirrors, m)
		watching.Go(func() {
			if err := own.Watch(ctx, "0", m.take); ctx.Err() == nil {
				t.Errorf("Watch = %v, want it to run until its context ends", err)
			}
		})
	}

	var done atomic.Bool
	var writing sync.WaitGroup
	stop := sync.OnceFunc(func() {
		done.Store(true)
		writing.Wait()
	})
	defer stop()
	for i := range 4 {
		writing.Go(func() {
			dice := rand.New(rand.NewPCG(uint64(i), 1))
			var keys []string
			for n := 0; !done.Load(); n++ {
				up := c.Up()
				node := c.Node(up[dice.IntN(len(up))])
				if node == nil {
					continue
				}
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				switch o := (cluster.Outcome{}); {
				case len(keys) < 5 || dice.IntN(3) > 0:
					if o = harness.Create(ctx, node, harness.LinkTo(fmt.Sprintf("http://example.com/%d/%d", i, n)), nil); o.Err == nil {
						keys = append(keys, o.Key)
					}
				case dice.IntN(2) > 0:
					harness.Update(ctx, node, &pb.UpdateLink{Key: keys[dice.IntN(len(keys))], Title: proto.String(fmt.Sprint(n))}, nil)
				default:
					harness.Delete(ctx, node, keys[dice.IntN(len(keys))])
				}
				cancel()
			}
		})
	}
	for range 4 {
		before := len(mirrors[0].copied())
		check.AwaitTrue(t, "links are created and watched", func() bool { return len(mirrors[0].copied()) > before+20 })
		leader := c.WaitLeader()
		fronts[leader].kill()
		c.Kill(leader)
		c.WaitLeaderOther(leader)
		fronts[leader].run(c.Restart(leader))
	}
	stop()

	all, err := client.New(client.Config{Addrs: addrs})
	if err != nil {
		t.Fatal(err)
	}
	defer all.Close()
	want := map[string]client.Link{}
	for query := (client.LinkQuery{Limit: 1000}); ; {
		page, err := all.ListLinks(harness.Patient(t), query)
		if err != nil {
			t.Fatal(err)
		}
		for _, link := range page.Links {
			want[link.Key] = link
		}
		if query.Cursor = page.NextCursor; query.Cursor == "" {
			break
		}
	}
	for i, m := range mirrors {
		check.Await(t, fmt.Sprintf("client %d has the links", i), func() error {
			if got := m.copied(); !reflect.DeepEqual(got, want) {
				return fmt.Errorf("%d links by the changes, %d in the list", len(got), len(want))
			}
			return nil
		})
	}
}

// A lagging node accepts the id of a change that another node returned, and continues after it once it has
// caught up. No node continues after an id that the log has not reached.
func TestAWatchGoesOnAtANodeThatLags(t *testing.T) {
	t.Parallel()
	c := harness.Start(t, 3, nil)
	leader := c.WaitLeader()
	lagging := c.Node(c.Followers(leader)[0])
	c.Isolate(lagging.ID())
	seen := harness.Create(harness.Patient(t), c.Node(leader), harness.AliasTo("seen", "http://example.com/"), nil)
	if seen.Err != nil {
		t.Fatal(seen.Err)
	}
	after := fsm.Through(seen.Index)
	if _, err := lagging.WatchLinks(harness.Within(t, 100*time.Millisecond), after); err == nil {
		t.Error("an isolated node continued after a change that it does not have")
	}
	c.Heal()
	watch, err := lagging.WatchLinks(harness.Patient(t), after)
	if err != nil {
		t.Fatal(err)
	}
	harness.MustCreate(t, c.Node(leader), harness.AliasTo("next", "http://example.com/"))
	var changes []fsm.Change
	check.AwaitTrue(t, "a change", func() bool {
		changes, _, err = watch.Next()
		return err != nil || len(changes) > 0
	})
	if err != nil || len(changes) != 1 || changes[0].Key != "next" {
		t.Errorf(`got %v, %v; want 1 change, changes[0].Key = "next" and no error`, changes, err)
	}
	for _, id := range c.Up() {
		if _, err := c.Node(id).WatchLinks(harness.Patient(t), fsm.Through(1<<40)); !errors.Is(err, fsm.ErrWatchGone) {
			t.Errorf("got %v, want ErrWatchGone", err)
		}
	}
}
