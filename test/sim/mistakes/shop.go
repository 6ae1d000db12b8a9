package mistakes

import (
	"context"
	"errors"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A shop uses two key spaces that are small enough to take all their keys at the end of a run. So a
// key that kgs has wrongly left free is issued twice, wherever it lies. The shop sends its requests
// on the admin's goroutine, so it is closed while the admin repairs something.
const (
	orderSpace = "orders"
	giftSpace  = "gifts" // redeemable

	orderPrefix = "o-"
	giftPrefix  = "g-"

	shopDigits = 6 // no key space can be smaller
	shopKeys   = 1_000_000
	// margin is how many lost keys of such a key space a disaster burns.
	margin = shopKeys / 10

	// maxRequests is the most that one call of trade sends.
	maxRequests = 24
	// maxTake is the most keys of one request.
	maxTake = fsm.MaxTake
	// poolKeys is the size of the shop's pool.
	poolKeys = 8
)

func (a *admin) openShop() {
	for _, space := range []struct{ name, prefix string }{{orderSpace, orderPrefix}, {giftSpace, giftPrefix}} {
		request := shopSpace(space.name, space.prefix)
		a.ask(a.members, func(ctx context.Context, node *cluster.Node) error {
			_, err := node.CreateKeyspace(ctx, request, nil)
			return err
		})
	}
}

func shopSpace(name, prefix string) *pb.CreateKeyspace {
	return &pb.CreateKeyspace{Keyspace: &pb.Keyspace{
		Name:       name,
		Alphabet:   "0123456789",
		Length:     uint32(shopDigits),
		Prefix:     prefix,
		Grow:       new(false),
		Redeemable: name == giftSpace,
	}}
}

// shopRequests are drawn with equal chances.
var shopRequests = []func(call){
	call.takeOrderNumbers,
	call.takeOrderNumbers,
	call.usePool,
	call.createLink,
	call.issueBatch,
	call.issueBatch,
	call.changeVoucher,
	call.changeVoucher,
	call.changeVoucher,
}

// trade sends random requests of the shop to some machines. Any of them may fail. The shop gives up
// after a timeout.
func (a *admin) trade(machines ...*machine) {
	for range 1 + a.random.IntN(maxRequests) {
		c := call{admin: a, machine: a.pick(machines)}
		request := shopRequests[a.random.IntN(len(shopRequests))]
		a.locked(func() { c.process, c.node = c.machine.process, c.machine.node() })
		if c.node == nil {
			continue
		}

		ctx, cancel := context.WithTimeout(c.process.alive, requestTimeout)
		c.ctx = ctx
		request(c)
		hasTimedOut := ctx.Err() != nil
		cancel()
		if hasTimedOut {
			break
		}
	}
	a.check()
}

// call is one request of the shop.
type call struct {
	*admin
	ctx     context.Context
	machine *machine
	process *process
	node    *cluster.Node
}

// answered lets record enter a successful answer into the books, unless the process has died meanwhile.
func (c call) answered(err error, record func(*books)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil && c.process.alive.Err() == nil {
		record(c.booksOf(c.machine))
	}
}

// takeOrderNumbers takes keys from the leader's buffer or with a lease of their own. It may give one a link.
func (c call) takeOrderNumbers() {
	request := cluster.TakeRequest{Keyspace: orderSpace, Count: 1 + c.random.IntN(10)}
	if c.oneIn(2) {
		request.Idempotency = &pb.IdempotencyKey{Key: c.newName("job")}
	}
	wantsLink := c.oneIn(2)

	keys, err := c.node.TakeKeys(c.ctx, request)
	c.answered(err, func(*books) { c.issued(c.machine, c.node, listOf(keys)...) })
	if err == nil && wantsLink {
		c.link(&pb.CreateLink{TakenKey: listOf(keys)[0], Receipt: keys.Receipt})
	}
}

// usePool uses an order number from the shop's pool, or refills the pool. The pool outlasts a disaster.
func (c call) usePool() {
	var isEmpty bool
	c.answered(nil, func(b *books) {
		if isEmpty = len(b.pool) == 0; !isEmpty {
			c.book(c.machine, b.pool[0])
			b.pool = b.pool[1:]
		}
	})

	if isEmpty {
		keys, err := c.node.TakeKeys(c.ctx, cluster.TakeRequest{Keyspace: orderSpace, Count: poolKeys})
		c.answered(err, func(b *books) { b.pool = listOf(keys) })
	}
}

func (c call) createLink() { c.link(&pb.CreateLink{}) }

func (c call) link(op *pb.CreateLink) {
	url := c.newURL()
	op.Keyspace = orderSpace
	op.Link = &pb.Link{Url: url}

	outcome := c.node.CreateLinks(c.ctx, []cluster.CreateRequest{{Create: op}})[0]
	c.answered(outcome.Err, func(b *books) {
		if op.TakenKey == "" {
			c.issued(c.machine, c.node, outcome.Key)
		}
		b.links[outcome.Key] = link{url, outcome.Index, c.machine}
	})
}

func (c call) issueBatch() {
	terms := cluster.CodeTerms{Label: c.newName("batch"), Uses: 1 + c.random.Uint64N(3)}
	request := cluster.TakeRequest{Keyspace: giftSpace, Count: 1 + c.random.IntN(3), Terms: terms}

	keys, err := c.node.TakeKeys(c.ctx, request)
	c.answered(err, func(b *books) {
		c.issued(c.machine, c.node, listOf(keys)...)
		for _, code := range listOf(keys) {
			b.vouchers = append(b.vouchers, voucher{code: code, label: terms.Label, uses: terms.Uses, index: keys.Index})
		}
	})
}

// changeVoucher redeems or revokes a voucher, which may be spent.
func (c call) changeVoucher() {
	change := c.newName("order")
	if c.oneIn(8) {
		change = revocation
	}
	which := c.random.Int()

	var v *voucher
	c.locked(func() {
		if all := c.booksOf(c.machine).vouchers; len(all) > 0 {
			v = &all[which%len(all)]
			v.requests = union(v.requests, []string{change})
		}
	})
	if v == nil {
		return
	}

	_, outcome := c.node.ChangeCode(c.ctx, v.command(change), nil)
	c.answered(outcome.Err, func(*books) {
		if err := v.record(change); err != nil {
			c.violateLocked("vouchers", "at %s, %v", c.machine, err)
		}
	})
}

// tradeHeavily is trade, but in some calls the shop also takes more order numbers than the margin
// covers. It returns the log indexes of those large requests.
func (a *admin) tradeHeavily(machines ...*machine) (large []uint64) {
	a.trade(machines...)
	if a.oneIn(2) {
		return nil
	}

	large = a.takeManyOrderNumbers(machines...)
	a.trade(machines...)
	return large
}

// takeManyOrderNumbers takes more keys than the margin covers. It returns the log indexes of its requests.
func (a *admin) takeManyOrderNumbers(machines ...*machine) (large []uint64) {
	count := margin + a.random.IntN(3*margin)
	a.note("the shop takes %d keys", count)
	for ; count > 0; count -= maxTake {
		if index := a.takeExactly(machines, orderSpace, min(count, maxTake)); index > 0 {
			large = append(large, index)
		}
	}
	return large
}

// takeExactly retries a request for keys until it has an answer. It returns the log index of the
// request, or 0 if too few keys are left.
func (a *admin) takeExactly(machines []*machine, space string, count int) (index uint64) {
	request := cluster.TakeRequest{Keyspace: space, Count: count, Idempotency: &pb.IdempotencyKey{Key: a.newName("job")}}
	a.askEach(machines, func(ctx context.Context, m *machine, node *cluster.Node) error {
		keys, err := node.TakeKeys(ctx, request)
		if errors.Is(err, fsm.ErrKeyspaceExhausted) {
			return nil
		}
		if err == nil {
			index = keys.Index
			a.locked(func() { a.issued(m, node, listOf(keys)...) })
		}
		return err
	})
	a.check()
	return index
}

// takeAllKeys takes the keys that the shop's key spaces have left.
func (a *admin) takeAllKeys() {
	a.note("the shop takes all keys that are left")
	for _, space := range []string{orderSpace, giftSpace} {
		// A request for more than is left gets nothing, so halving the count finds the last key.
		for count := maxTake; count > 0; {
			if a.takeExactly(a.members, space, count) == 0 {
				count /= 2
			}
		}

		// Only other requests get the keys in the leader's buffer.
		if stats := a.statsOf(space); stats.Left > stats.Buffered {
			a.fail("progress", "%s has %d keys left, and issues none", space, stats.Left)
		}
	}

	a.locked(func() { a.book(a.members[0], a.books.pool...) })
}

func (a *admin) statsOf(space string) (stats cluster.KeyspaceStats) {
	a.ask(a.members, func(ctx context.Context, node *cluster.Node) (err error) {
		stats, err = node.Keyspace(ctx, cluster.Linearizable, space)
		return err
	})
	return stats
}

// newName returns a name that no other request has.
func (w *world) newName(kind string) (name string) {
	w.locked(func() {
		w.names++
		name = fmt.Sprint(kind, "-", w.names)
	})
	return name
}

func (w *world) newURL() string { return "https://example.org/" + w.newName("page") }
