package clients

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

const (
	capacityTime    = 4 * time.Second
	capacityCallers = 64
	// maxCapacity is more calls per second than any row reaches.
	maxCapacity = 100_000
)

// services make the calls of a stormRow.
type services struct {
	stormRow
	cluster *proc.Cluster
	driver  driver // nil for Go
	trials  int
	open    []*client.Client // of the latest trial
}

// A numberedCall makes the call with a number, which also chooses its client.
type numberedCall func(number int) error

func newServices(t *testing.T, row stormRow, c *proc.Cluster) *services {
	s := &services{stormRow: row, cluster: c}
	if row.transport == http1TLS {
		t.Setenv("GODEBUG", "http2client=0") // unlike a transport of our own, this keeps the client's dialer
	}

	install := map[string]func(*testing.T) installation{"python": installPython, "typescript": installTypeScript}[row.language]
	if install != nil {
		in := install(t)
		t.Setenv("SSL_CERT_FILE", c.CA())
		t.Setenv("NODE_EXTRA_CA_CERTS", c.CA())
		s.driver = startDriver(t, in.dir, in.command("driver")...)
	}
	return s
}

// start returns the calls of a trial. Its clients are new, but have connected to the first node.
func (s *services) start(t *testing.T, nodes []*proc.Node, calls int) numberedCall {
	var addrs []string
	for _, n := range nodes {
		n.WaitReady(patience)
		addrs = append(addrs, n.URL)
	}

	s.trials++
	call := s.inDriver(addrs)
	if s.driver == nil {
		call = s.inGo(t, addrs, calls+s.clients)
	}

	for i := range s.clients {
		check.NoError(t, call(calls+i))
	}
	return call
}

func (s *services) inDriver(addrs []string) numberedCall {
	trial := s.trials
	return func(number int) error {
		r := s.driver(order{
			Op:       "create",
			Links:    []client.NewLink{{URL: fmt.Sprint("https://example.org/", number)}},
			Addrs:    addrs,
			Token:    s.cluster.Token,
			MaxCalls: s.maxCalls,
			// The driver has one client for each timeout.
			TimeoutMS: client.DefaultTimeout.Milliseconds() + int64(trial*s.clients+number%s.clients),
		})
		if r.Outcome != ok {
			return errors.New(r.Message)
		}
		return nil
	}
}

func (s *services) inGo(t *testing.T, addrs []string, calls int) numberedCall {
	clients := make([]*client.Client, s.clients)
	for i := range clients {
		config := client.Config{Addrs: addrs, Token: s.cluster.Token, MaxCalls: s.maxCalls}
		if s.hasTLS() {
			config.TLS = s.cluster.Trust()
		}
		clients[i] = check.Must(client.New(config))
	}

	s.closeClients()
	s.open = clients
	t.Cleanup(s.closeClients)

	var codes []string
	if s.kind == "redemptions" {
		codes = issueCodes(t, clients[0], calls)
	}

	return func(number int) (err error) {
		c := clients[number%len(clients)]
		switch s.kind {
		case "keys":
			_, err = c.Take(t.Context(), "default", 1)
		case "links":
			_, err = c.CreateLink(t.Context(), client.NewLink{URL: fmt.Sprint("https://example.org/", number)})
		case "redemptions":
			_, err = c.Redeem(t.Context(), vouchers, codes[number], fmt.Sprint("order-", number))
		}
		return err
	}
}

// closeClients keeps the idle connections of one trial out of the next.
func (s *services) closeClients() {
	for _, c := range s.open {
		c.Close()
	}
}

// issueCodes returns codes in random order, because customers do not come in the order of issue.
func issueCodes(t *testing.T, c *client.Client, count int) (codes []string) {
	_, err := c.CreateKeyspace(t.Context(), client.NewKeyspace{Name: vouchers, Alphabet: "crockford32", Length: 12, Redeemable: true})
	check.NoError(t, err)

	for len(codes) < count {
		taken, err := c.Take(t.Context(), vouchers, min(count-len(codes), 100_000))
		check.NoError(t, err)
		codes = append(codes, taken.Keys...)
	}

	rand.Shuffle(len(codes), func(i, j int) { codes[i], codes[j] = codes[j], codes[i] })
	return codes
}

// capacity returns the calls per second of callers that wait for each answer. They use a follower,
// as the clients may after a fault.
func (s *services) capacity(t *testing.T, nodes []*proc.Node) float64 {
	limit := int(maxCapacity * capacityTime.Seconds())
	call := s.start(t, slices.Concat(nodes[1:], nodes[:1]), limit)

	var next atomic.Int64
	var callers sync.WaitGroup
	began := time.Now()
	for range capacityCallers {
		callers.Go(func() {
			for time.Since(began) < capacityTime {
				ended := make(chan error)
				go func() { ended <- call(int(next.Add(1)) % limit) }() // like a call that arrives
				if err := <-ended; err != nil {
					t.Errorf("without a fault: %v", err)
					return
				}
			}
		})
	}

	callers.Wait()
	rate := float64(next.Load()) / time.Since(began).Seconds()

	// On two cores, the one thread of Node.js reaches little more than half of that rate if calls
	// arrive one by one, because the nodes then interrupt it after each.
	if s.language == "typescript" {
		return rate / 2
	}
	return rate
}

// A dueCall counts its time from when it was due, so a late start is slow too.
type dueCall struct {
	due, took time.Duration
	err       error
}

// offer starts each call when it is due, without waiting for earlier ones.
func offer(schedule []time.Duration, call numberedCall) []dueCall {
	calls := make([]dueCall, len(schedule))
	var running sync.WaitGroup
	began := time.Now()

	for i, due := range schedule {
		time.Sleep(due - time.Since(began))
		running.Go(func() {
			err := call(i)
			calls[i] = dueCall{due, time.Since(began) - due, err}
		})
	}

	running.Wait()
	return calls
}
