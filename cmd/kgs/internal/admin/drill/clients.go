package drill

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/attempt"
)

// maxIdle is how many clients of one address are kept for later requests.
const maxIdle = 32

// clients is a pool of API clients that lets the drill choose which address each request tries first. An address
// is identified by its index in --addr.
//
// A single client.Client would stick to one node. If that node failed, the drill would measure how long the
// client waits for the node, rather than how long the cluster is unavailable.
type clients struct {
	config client.Config
	idle   []chan *client.Client // by the address that they try first
}

// newClients needs a valid config with a timeout.
func newClients(config client.Config) *clients {
	cs := &clients{config: config}
	for range config.Addrs {
		cs.idle = append(cs.idle, make(chan *client.Client, maxIdle))
	}
	return cs
}

// count returns the number of addresses.
func (cs *clients) count() int { return len(cs.config.Addrs) }

// all returns all addresses.
func (cs *clients) all() (addresses []int) {
	for at := range cs.count() {
		addresses = append(addresses, at)
	}
	return addresses
}

// name returns an address as it may be printed.
func (cs *clients) name(at int) string { return settings.WithoutPassword(cs.config.Addrs[at]) }

// patience returns how long an address may be silent before it counts as down.
func (cs *clients) patience() time.Duration { return cs.config.Timeout / 3 }

// send calls request with a client that tries one address first, and then the others.
func (cs *clients) send(ctx context.Context, at int, request func(context.Context, *client.Client) error) error {
	var c *client.Client
	select {
	case c = <-cs.idle[at]:
	default:
		c = cs.startingAt(at)
	}

	ctx, answered := attempt.Watch(ctx)
	err := request(ctx, c)

	// After a failed attempt, the client has moved on to another address, and would not return.
	// With only one address, it has found a working node there, which a new client might not.
	hasMoved := *answered > 1 && cs.count() > 1
	if err != nil || hasMoved {
		c.Close()
		return err
	}

	select {
	case cs.idle[at] <- c:
	default:
		c.Close()
	}
	return nil
}

// startingAt returns a new client of all addresses. The caller must close it.
func (cs *clients) startingAt(at int) *client.Client {
	config := cs.config
	config.Addrs = slices.Concat(config.Addrs[at:], config.Addrs[:at])
	c, _ := client.New(config) // the config is valid
	return c
}

// only returns a new client of one address. The caller must close it.
func (cs *clients) only(at int, timeout time.Duration) *client.Client {
	config := cs.config
	config.Addrs = config.Addrs[at : at+1]
	config.Timeout = timeout
	config.FailFast = true
	c, _ := client.New(config) // the config is valid
	return c
}

// view is the status that one address reports.
type view struct {
	at      int
	address string
	status  client.ClusterStatus
}

// survey returns the views of those addresses that answer for a cluster.
func (cs *clients) survey(ctx context.Context, addresses []int) []view {
	views := make([]view, len(addresses))
	var asked sync.WaitGroup
	for i, at := range addresses {
		asked.Go(func() {
			c := cs.only(at, cs.patience())
			defer c.Close()

			if status, err := c.ClusterStatus(ctx); err == nil { // verify reports the others
				views[i] = view{at, cs.name(at), status}
			}
		})
	}

	asked.Wait()
	return slices.DeleteFunc(views, func(v view) bool { return v.status.ClusterID == "" })
}

// close closes the idle clients. No request may be in flight.
func (cs *clients) close() {
	for _, idle := range cs.idle {
		close(idle)
		for c := range idle {
			c.Close()
		}
	}
}
