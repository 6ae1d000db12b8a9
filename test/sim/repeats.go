package sim

import (
	"math/rand/v2"
	"sync"

	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// repeats are acknowledged requests with an Idempotency-Key. Their senders may send them again at
// any time: after a restart of their own, or days later.
type repeats struct {
	mu  sync.Mutex
	ops []oracle.Op
}

func (r *repeats) add(op oracle.Op) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ops = append(r.ops, asked(op))
}

// draw removes and returns one of the last requests.
func (r *repeats) draw(random *rand.Rand) (op oracle.Op, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	last := len(r.ops) - 1
	if last < 0 {
		return op, false
	}
	at := last - random.IntN(min(len(r.ops), 20))
	op, r.ops[at] = r.ops[at], r.ops[last]
	r.ops = r.ops[:last]
	return op, true
}

// asked returns a request without its answer.
func asked(op oracle.Op) oracle.Op {
	return oracle.Op{
		Client:      op.Client,
		Kind:        op.Kind,
		Idempotency: op.Idempotency,
		Count:       op.Count,
		Keyspace:    op.Keyspace,
		Alias:       op.Alias,
		Standalone:  op.Standalone,
		TakenKey:    op.TakenKey,
		URL:         op.URL,
		Key:         op.Key,
		Receipt:     op.Receipt,
		Keys:        op.Keys,

		RevokeIssued: op.RevokeIssued,
		DryRun:       op.DryRun,
	}
}

// repeat sends an old request again, sometimes with another URL by mistake.
func (c *client) repeat() {
	op, ok := c.w.repeats.draw(c.random)
	if !ok {
		return
	}
	if op.URL != "" && c.random.IntN(2) == 0 {
		op.URL = c.url()
	}
	c.w.ask(c.home, op, "", c.timeout())
}
