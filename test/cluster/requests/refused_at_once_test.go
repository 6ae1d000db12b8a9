package requests

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// defaultDeadline is that of a request over HTTP.
const defaultDeadline = 5 * time.Second

// patient is a follower in a cluster that goes on without it.
type patient struct {
	*harness.Cluster
	id, leader string
	sized      *harness.SizedDisks // set if the ailment needs them
	memory     harness.MemDisks    // set otherwise
}

// ailment is a fault of one follower.
type ailment struct {
	name       string
	needsSized bool
	strike     func(p patient) (cure func())
	want       error
	cause      string
}

var ailments = []ailment{
	{
		name:       "a completely full disk",
		needsSized: true,
		strike: func(p patient) func() {
			p.sized.Fill(harness.DiskCompletelyFull, p.id)
			return func() { p.sized.Fill(harness.DiskRoomy, p.id) }
		},
		want:  cluster.ErrDiskFull,
		cause: "bytes free",
	},
	{
		name:       "a log that fails",
		needsSized: true,
		strike: func(p patient) func() {
			p.sized.Of(p.id).Failing.Store(true)
			return func() { p.sized.Of(p.id).Failing.Store(false) }
		},
		want:  cluster.ErrBusy,
		cause: "a write failed",
	},
	{
		name:   "a log that hangs",
		strike: func(p patient) func() { return p.memory[p.id].Hang() },
		want:   cluster.ErrBusy,
		cause:  "is behind the leader",
	},
	{
		name: "entries that do not arrive",
		strike: func(p patient) func() {
			p.Net.DropLarge(p.leader, p.id)
			return p.Heal
		},
		want:  cluster.ErrBusy,
		cause: "is behind the leader",
	},
	{
		name: "no calls to the leader",
		strike: func(p patient) func() {
			p.Net.ClosePort(p.id, p.leader)
			return p.Heal
		},
		want:  cluster.ErrNoLeader,
		cause: "cannot call",
	},
	{
		name: "a closed port",
		strike: func(p patient) func() {
			for _, other := range p.Followers(p.id) {
				p.Net.ClosePort(other, p.id)
			}
			return p.Heal
		},
		want:  cluster.ErrNoLeader,
		cause: "the other voters do not reach",
	},
}

func startPatient(t *testing.T, needsSized bool) patient {
	var p patient
	if needsSized {
		p.Cluster, p.sized = harness.StartOnSizedDisks(t, 3, harness.Heartbeat)
	} else {
		p.memory = harness.MemDisks{}
		p.Cluster = harness.Start(t, 3, p.memory.Tune)
	}

	p.leader = p.WaitLeader()
	p.id = p.Followers(p.leader)[0]
	return p
}

// writeFor has the leader create a link that fills a packet, once a second.
func (p patient) writeFor(t *testing.T, d time.Duration) {
	link := "http://example.com/" + strings.Repeat("x", 1800)
	for range d / time.Second {
		harness.MustCreate(t, p.Node(p.leader), harness.LinkTo(link))
		time.Sleep(time.Second)
	}
}

// requestsAt returns the kinds of request that need a current state. Each has its name as the key.
func requestsAt(n *cluster.Node, token string) map[string]func(context.Context) error {
	return map[string]func(context.Context) error{
		"a write": func(ctx context.Context) error {
			return harness.Create(ctx, n, harness.AliasTo("refused", "http://example.com/"), harness.Idem("once")).Err
		},
		"a linearizable read": func(ctx context.Context) error {
			return n.CatchUp(ctx, cluster.Linearizable)
		},
		"a visit to an unknown key": func(ctx context.Context) error {
			_, _, err := n.Link(ctx, cluster.Local, "unknown")
			if errors.Is(err, fsm.ErrLinkNotFound) {
				return nil
			}
			return err
		},
		"keys with a token": func(ctx context.Context) error {
			if _, err := n.AuthenticateChange(ctx, token); err != nil {
				return err
			}
			_, err := n.TakeKeys(ctx, cluster.TakeRequest{Count: 1})
			return err
		},
	}
}

// A follower that cannot serve says so before the deadline, and its refusals have no effect.
func TestASickFollowerRefusesAtOnce(t *testing.T) {
	t.Parallel()
	for _, a := range ailments {
		t.Run(a.name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				p := startPatient(t, a.needsSized)
				n := p.Node(p.id)
				token, err := n.CreateToken(t.Context(), &pb.CreateToken{Role: pb.Role_WRITE})
				check.NoError(t, err)
				requests := requestsAt(n, token.Text)

				cure := a.strike(p)
				p.writeFor(t, 15*time.Second)
				for name, request := range requests {
					ctx := harness.Within(t, defaultDeadline)
					if err := request(ctx); !errors.Is(err, a.want) || ctx.Err() != nil {
						t.Errorf("%s: got %v (deadline: %v), want %v before the deadline", name, err, ctx.Err(), a.want)
					}
				}
				cause := n.CatchUp(harness.Within(t, defaultDeadline), cluster.Linearizable)

				cure()
				check.Contains(t, fmt.Sprint(cause), a.cause)
				p.WaitEqual(t)
				p.WaitReady(t)
				_, err = n.Machine().Link("refused")
				check.ErrorIs(t, err, fsm.ErrLinkNotFound)
				for name, request := range requests {
					if err := request(harness.Within(t, defaultDeadline)); err != nil {
						t.Errorf("%s after the cure: %v", name, err)
					}
				}
			})
		})
	}
}

// An old state alone is no reason to refuse: these nodes are about to catch up.
func TestANodeThatReturnsHoldsRequests(t *testing.T) {
	t.Parallel()
	for name, absence := range map[string]func(t *testing.T, p patient){
		"after a restart": func(t *testing.T, p patient) {
			p.Stop(p.id)
			p.writeFor(t, 30*time.Second)
			p.memory[p.id].Slow(300 * time.Millisecond)
			p.Restart(p.id)
		},
		"after a partition": func(t *testing.T, p patient) {
			p.Isolate(p.id)
			p.writeFor(t, 30*time.Second)
			p.memory[p.id].Slow(300 * time.Millisecond)
			p.Heal()
		},
		"after the loss of the majority": func(t *testing.T, p patient) {
			others := p.Followers(p.id)
			for _, id := range others {
				p.Kill(id)
			}
			time.Sleep(30 * time.Second)
			p.Restart(others[0])
		},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				p := startPatient(t, false)
				absence(t, p)

				// Requests keep arriving, so that one meets each step of the return.
				var clients sync.WaitGroup
				for range 50 {
					clients.Go(func() {
						ctx := harness.Within(t, defaultDeadline)
						if o := harness.Create(ctx, p.Node(p.id), harness.LinkTo("http://example.com/"), nil); o.Err != nil {
							t.Errorf("got %v, want a link", o.Err)
						}
					})
					time.Sleep(50 * time.Millisecond)
				}
				clients.Wait()
			})
		})
	}
}

// A node that is cut off refuses only those at once who ask for it. Released clients give up after
// eight refusals, so they must still wait.
func TestP9_ACutOffNodeRefusesCallersThatRetry(t *testing.T) {
	t.Parallel()
	for _, role := range []string{"follower", "leader", "restarted follower"} {
		t.Run(role, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				p := startPatient(t, false)
				p.WaitReady(t)
				if role == "leader" {
					p.id = p.leader
				}

				p.Isolate(p.id)
				if role == "restarted follower" {
					p.Stop(p.id)
					p.Restart(p.id)
				}
				time.Sleep(15 * time.Second)

				server, err := httpapi.New(httpapi.Config{Service: p.Node(p.id), Open: true})
				check.NoError(t, err)
				for _, route := range []struct{ method, path, body string }{
					{"POST", "/v1/keys", ""},
					{"POST", "/v1/links", `{"url":"https://a.example/"}`},
					{"POST", "/v1/links/batch", `{"url":"https://a.example/"}`},
					{"GET", "/v1/links", ""},
				} {
					for prefer, wantWait := range map[string]bool{"buffered": true, "buffered, require-leader": false} {
						w := httptest.NewRecorder()
						r := httptest.NewRequest(route.method, route.path, strings.NewReader(route.body))
						r.Header.Set("Prefer", prefer)

						began := time.Now()
						server.ServeHTTP(w, r)
						if took := time.Since(began); (took > time.Second) != wantWait {
							t.Errorf("%s with %q took %v, want a wait: %t", route.path, prefer, took, wantWait)
						}
						check.Equal(t, w.Code, http.StatusServiceUnavailable)
						check.Contains(t, w.Body.String(), "no_leader")
						check.Equal(t, w.Header().Get("Connection"), "close")
					}
				}
			})
		})
	}
}

func TestCallersThatRetryWaitForAnElectionOrAStart(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		p := startPatient(t, false)
		p.WaitReady(t)
		read := func(within time.Duration) error {
			ctx := cluster.WithRequireLeader(harness.Within(t, within))
			return p.Node(p.id).CatchUp(ctx, cluster.Linearizable)
		}

		// An election.
		p.Isolate(p.leader)
		check.NoError(t, read(defaultDeadline))

		// A start before the other nodes.
		p.Isolate(p.id)
		p.Stop(p.id)
		p.Restart(p.id)
		time.AfterFunc(6*time.Second, p.Heal)
		check.NoError(t, read(30*time.Second))
	})
}
