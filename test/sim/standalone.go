package sim

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// The standalone key spaces. The history has all requests for their keys.
const (
	pins     = "pins"
	campaign = "campaign" // redeemable, and of the same form as pins
	twin     = "twin"     // of the form of the default key space
	tracking = "tracking" // of a long form
)

// pinsAtFirst is how many keys pins and campaign have when they are made. Most runs use them up, so that they grow.
const pinsAtFirst = 3000

// inviteToKeys starts a user of standalone key spaces, an admin who excludes keys of these and of the default one, and
// one who retires key spaces.
func (w *world) inviteToKeys(working *sync.WaitGroup, stop <-chan struct{}) {
	spaces := []string{pins, campaign, twin, tracking}
	if w.plan.profile.restores { // the model needs memory for each key that is burned, and the others would have millions
		spaces = spaces[:2]
	}

	user := &campaigner{client: w.newKeyClient(0), spaces: spaces}
	if w.plan.profile.restores { // the judges cannot follow a key space that a recovery has lost
		user.open()
	}
	working.Go(func() {
		user.open()
		user.every(stop, 300*time.Millisecond, user.work)
	})

	admin := &excluder{client: w.newKeyClient(1), spaces: append([]string{"", ""}, spaces...), mayBeRevoked: map[string]bool{}}
	working.Go(func() { admin.every(stop, 700*time.Millisecond, admin.work) })

	seasonal := &retirer{client: w.newKeyClient(2)}
	working.Go(func() { seasonal.every(stop, 2*time.Second, seasonal.work) })
}

func (w *world) newKeyClient(n int) client {
	return client{
		w:      w,
		id:     w.plan.clients + 60 + n,
		random: rand.New(rand.NewPCG(w.plan.seed, uint64(800+n))),
		pool:   &pool{}, // so that other clients do not use these keys
	}
}

// every works at any node, with this mean pause, until stop is closed.
func (c *client) every(stop <-chan struct{}, pause time.Duration, work func()) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(c.random.Int64N(2 * int64(pause)))):
		}

		c.number++
		c.move()
		switch {
		case c.home == nil, c.w.lull.Load():
		case c.pending != nil && c.random.IntN(2) == 0:
			c.retry()
		default:
			work()
		}
	}
}

// takeFrom takes keys of the default key space, "", or of a standalone one.
func (c *client) takeFrom(space string, count int, direct bool) oracle.Op {
	op := oracle.Op{Kind: oracle.Take, Keyspace: space, Standalone: space != "", Count: count}
	if direct || space == campaign { // without the key, the judges could not find a take of codes in the log
		c.number++
		op.Idempotency = c.idempotency(1)
	}
	return c.do(op)
}

// campaigner takes and returns keys of standalone key spaces, and sees that links ignore them.
type campaigner struct {
	client
	spaces []string
	made   int // of them
}

// open makes the key spaces that it has not made yet.
func (c *campaigner) open() {
	for _, name := range c.spaces[c.made:] {
		// To oracle.Rules.IsKey this form is no key, so an alias of it may not be refused.
		body := wire.Object("alphabet", "digits", "length", 6, "prefix", "pin_", "grow", true, "floor", 1_000_000-pinsAtFirst)
		switch name {
		case tracking:
			body = wire.Object("alphabet", "base36", "length", 20, "prefix", "t_")
		case twin:
			body = wire.Object("alphabet", c.w.plan.space.Alphabet, "length", c.w.plan.space.Length)
		}
		body = wire.Merge(body, wire.Object("name", name, "standalone", true, "redeemable", name == campaign))

		var a wire.Answer
		awaitEach(100*time.Millisecond, c.w.plan.length, func() bool {
			c.move()
			if c.home != nil {
				a = c.w.send(c.home, wire.Request{
					Method:  http.MethodPost,
					Path:    "/v1/keyspaces",
					Body:    body,
					Timeout: patience,
				})
			}
			return a.Heard && a.Status < http.StatusInternalServerError && a.Code() != "upgrade_pending"
		})
		if a.Status/100 == 4 && a.Code() != "upgrade_pending" {
			c.w.violate("key spaces", "%s is refused: %d %s", body, a.Status, a.Body)
		}
		c.made++
	}
}

func (c *campaigner) work() {
	// Codes cannot be returned, and their key space has its own refusal for links.
	c.taken = slices.DeleteFunc(c.taken, func(op oracle.Op) bool { return op.Keyspace == campaign })

	space := c.spaces[c.random.IntN(len(c.spaces))]
	switch n := c.random.IntN(10); {
	case n < 6:
		c.takeFrom(space, 1+c.random.IntN(40), c.random.IntN(4) == 0)
	case n < 7:
		c.takeFrom(space, 1+c.random.IntN(600), true)
	case n < 8:
		c.giveBack()
	default:
		c.link()
	}
}

// link tries a key as the name of a link. The key space must refuse it, and an alias or a redirect must ignore the key
// space.
func (c *campaigner) link() {
	if len(c.taken) == 0 {
		return
	}

	take := c.taken[c.random.IntN(len(c.taken))]
	key := take.GotKeys[c.random.IntN(len(take.GotKeys))]
	op := oracle.Op{Kind: oracle.Create, URL: c.url()}
	switch c.random.IntN(5) {
	case 0:
		op.Keyspace, op.Standalone = take.Keyspace, true
	case 1:
		op.Keyspace = take.Keyspace
		op.Standalone = true
		op.TakenKey = key
	case 2:
		op = oracle.Op{Kind: oracle.Redirect, Key: key}
	case 3:
		op.Alias = key
	default:
		op.Alias = key
		if next := c.unleased(take.Keyspace, 1); len(next) > 0 {
			op.Alias = next[0]
		}
	}
	c.do(op)
}
