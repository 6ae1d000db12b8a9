package drill

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

const (
	// trialRequests is how many requests begin has sent before the load.
	trialRequests = 2
	// maxInFlight bounds the requests that wait for a cluster that hangs. Further ones wait for a
	// slot, so the report shows lower counts.
	maxInFlight = 4096
	// maxCatchUp is the longest delay that the load makes up for. After a longer one, such as
	// Ctrl-Z, that would flood the cluster.
	maxCatchUp = time.Second
)

// sendLoad sends requests at a fixed rate until the drill's time is over or ctx ends, and then waits for their
// answers. It keeps sending while earlier requests hang. Otherwise the drill would not notice the moment at which
// the cluster accepts writes again.
func (d *drill) sendLoad(ctx context.Context) {
	sending, cancel := context.WithTimeout(ctx, d.duration)
	defer cancel()

	slots := make(chan struct{}, maxInFlight)
	var inFlight sync.WaitGroup

	d.pauses = startPauseMeter(d.clients.count())
	due := time.Now()
	for number := trialRequests; number < d.requests(); number++ {
		due = due.Add(d.interval())
		if time.Since(due) > maxCatchUp {
			due = time.Now()
		}
		if !awaitTurn(sending, due, slots) {
			break
		}

		inFlight.Go(func() {
			d.send(context.WithoutCancel(ctx), number)
			<-slots
		})
	}
	d.pauses.stop()

	inFlight.Wait()
}

// awaitTurn waits until a request is due, and takes a slot. It returns false if ctx ends first.
func awaitTurn(ctx context.Context, due time.Time, slots chan<- struct{}) bool {
	if !cancelable.Sleep(ctx, time.Until(due)) {
		return false
	}

	select {
	case slots <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// send sends one request. Each address in turn gets one for a key, and one for a link.
func (d *drill) send(ctx context.Context, number int) {
	action := "taking a key"
	request := d.takeKey
	if number%2 == 1 {
		action = "creating a link"
		request = func(ctx context.Context, c *client.Client) error {
			return d.pauses.measure(func() error { return d.createLink(ctx, c, number/2) })
		}
	}

	sent := time.Now()
	if err := d.clients.send(ctx, number/2%d.clients.count(), request); err != nil {
		d.ledger.addFailure(action, sent, err)
	}
	d.ledger.addLatency(time.Since(sent))
}

func (d *drill) takeKey(ctx context.Context, c *client.Client) error {
	taken, err := c.Take(ctx, d.keyspace, 1)
	if err != nil {
		return err
	}
	if len(taken.Keys) != 1 {
		return fmt.Errorf("the answer has %d keys instead of one", len(taken.Keys))
	}

	d.ledger.addKey(spacedKey{d.keyspace, taken.Keys[0]}, taken.Meta.Node)
	return nil
}

func (d *drill) createLink(ctx context.Context, c *client.Client, number int) error {
	wanted := d.link(number)
	created, err := c.CreateLink(ctx, wanted)
	if err != nil {
		return err
	}
	if created.Key == "" {
		return errors.New("the answer has no key")
	}

	d.ledger.addLink(spacedKey{d.linkKeyspace, created.Key}, wanted.URL, created.Meta.Node)
	if created.URL != wanted.URL {
		return fmt.Errorf("%s was acknowledged with the URL %s instead of %s", created.Key, created.URL, wanted.URL)
	}
	return nil
}
