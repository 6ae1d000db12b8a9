package chaos

import (
	"context"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/shop"
)

// openShop starts a shop that redeems vouchers through all nodes. It runs until stop.
func (l *load) openShop() {
	var ctx context.Context
	ctx, l.closeShop = context.WithCancel(context.Background())
	l.shop = shop.New(forShop{l}, l.seed, 10*betweenRequests)
	l.workers.Go(func() { l.shop.Run(ctx.Done()) })
}

// forShop implements shop.Cluster.
type forShop struct{ l *load }

func (c forShop) Recoveries() int                            { return 0 }
func (c forShop) Violate(oracle, format string, args ...any) { c.l.violatef(oracle, format, args...) }
func (c forShop) Checked(oracle string, n int)               { c.l.checked(oracle, n) }

func (c forShop) Send(node int, r wire.Request) wire.Answer {
	var urls []string
	c.l.mu.Lock()
	for n := range c.l.stops {
		if n != nil {
			urls = append(urls, n.URL)
		}
	}
	c.l.mu.Unlock()
	if len(urls) == 0 {
		return wire.Answer{}
	}
	ctx, cancel := context.WithTimeout(context.Background(), r.Timeout+time.Second)
	defer cancel()
	a, _ := plainRequest(ctx, r.Method, urls[node%len(urls)]+r.Path, r.Body, // the status says the same as the error
		"Content-Type", "application/json", "X-Kgs-Timeout", r.Timeout.String())
	return wire.Answer{Heard: a.status != 0, Status: a.status, Header: a.header, Body: []byte(a.body)}
}
