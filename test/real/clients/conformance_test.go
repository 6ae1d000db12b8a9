package clients

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// TestConformance puts all clients through the same calls and faults. They share one cluster, which stays healthy
// until all are ready for the death of its leader.
func TestConformance(t *testing.T) {
	t.Parallel()
	base := startCluster(t)
	front := startProxy(t, base.cluster.URLs())
	installers := map[string]func(*testing.T) installation{"go": nil, "typescript": installTypeScript, "python": installPython}
	outage := &outage{over: make(chan struct{})}
	var ready, clients sync.WaitGroup
	ready.Add(len(installers))
	for name, install := range installers {
		arrive := sync.OnceFunc(ready.Done)
		clients.Go(func() {
			defer arrive() // also if the client is skipped
			t.Run(name, func(t *testing.T) {
				s := base
				s.name = name
				cases := group{t: t}
				if install == nil {
					s.driver = goDriver(t)
				} else {
					in := install(t)
					s.driver = startDriver(t, in.dir, in.command("driver")...)
					cases.run("readme", func(t *testing.T) { in.runReadme(t, s.cluster) })
					cases.run("values", func(t *testing.T) { s.runProgram(t, in, "values") })
					cases.run("gate", func(t *testing.T) { s.runProgram(t, in, "gate") })
					cases.run("ordinary", func(t *testing.T) { s.runProgram(t, in, "ordinary") })
					cases.run("frameworks", func(t *testing.T) { s.runProgram(t, in, "frameworks") })
					if name == "python" {
						cases.run("fork", func(t *testing.T) { s.fork(t, in) })
						cases.run("forked keys", func(t *testing.T) { s.runProgram(t, in, "forked_keys") })
						cases.run("one name", func(t *testing.T) { s.runProgram(t, in, "one_address") })
						cases.run("no thread", func(t *testing.T) { s.runProgram(t, in, "no_thread") })
						cases.run("refused upload", func(t *testing.T) { s.runProgram(t, in, "refused_upload") })
						cases.run("exit", func(t *testing.T) { s.exit(t, in) })
						cases.run("asyncio", func(t *testing.T) { s.runProgram(t, in, "event_loop") })
					}
				}
				cases.run("manual", s.manual)
				s.calls(&cases, front)
				s.pools(&cases, front)
				s.codes(&cases, front)
				s.takes(&cases, front)
				s.keyspaces(&cases, front)
				s.origins(&cases, front)
				s.messages(&cases, front)
				s.setup(&cases)
				s.oneAddress(&cases, front)
				s.waitingCalls(&cases, front)
				s.faults(&cases, front)
				cases.Wait()
				t.Run("one address with a node that is cut off", s.oneAddressCutOff)
				t.Run("outage", func(t *testing.T) { s.endure(t, outage, arrive, &ready) })
			})
		})
	}
	defer clients.Wait()
	defer close(outage.over)
	ready.Wait()
	outage.run(t, base.cluster)
}

// group runs subtests concurrently. They mostly wait, so the limit of t.Parallel would only slow them down.
type group struct {
	t *testing.T
	sync.WaitGroup
}

func (g *group) run(name string, test func(*testing.T)) { g.Go(func() { g.t.Run(name, test) }) }

func startCluster(t *testing.T) subject {
	c := proc.Start(t, 3, "--auth", "on")
	c.AwaitToken()
	admin, err := client.New(client.Config{Addrs: c.URLs(), Token: c.Token, Timeout: patience})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(admin.Close)
	for _, space := range []client.NewKeyspace{
		{Name: vouchers, Alphabet: "crockford32", Length: 16, Check: true, Redeemable: true, Restricted: true},
		{Name: orderNumbers, Alphabet: "digits", Length: 8, Standalone: true},
	} {
		if _, err := admin.CreateKeyspace(t.Context(), space); err != nil {
			t.Fatal(err)
		}
	}
	return subject{cluster: c, admin: admin, issued: new(sync.Map)}
}

// runProgram runs a program with the token and the addresses as arguments, and returns its output.
func (s subject) runProgram(t *testing.T, in installation, name string) string {
	t.Helper()
	return run(t, in.dir, in.command(name, append([]string{s.cluster.Token}, s.cluster.URLs()...)...)...)
}

// fork checks that the workers of a pre-forking server get different keys.
func (s subject) fork(t *testing.T, in installation) {
	keys := strings.Fields(s.runProgram(t, in, "prefork"))
	if len(keys) != 600 {
		t.Fatalf("got %d keys, want 600: %v", len(keys), keys)
	}
	s.received(t, keys...)
}

// exit checks that pools work, and return their keys, while the interpreter exits.
func (s subject) exit(t *testing.T, in installation) {
	got := slices.Sorted(strings.FieldsSeq(s.runProgram(t, in, "exiting")))
	if want := []string{"del:7", "del:7", "generator:7"}; !slices.Equal(got, want) {
		t.Errorf("the pools have returned %q, want %q", got, want)
	}
}
