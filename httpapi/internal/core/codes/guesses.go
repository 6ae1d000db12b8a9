package codes

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/internal/core/keys"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

const (
	// guessBurst is how long a client takes to earn a full budget of guesses.
	guessBurst = 10 * time.Second
	// fullPrice is the highest price of a wrong guess under an adaptive limit. The price falls
	// with the chance of a hit and is rounded down, so guesses are free below an exposure of
	// 1/fullPrice.
	fullPrice = 1000
)

// Guesses limits how often each client may try codes that were not issued.
type Guesses struct {
	budgets  *limits.Rate
	adaptive bool
	limited  prometheus.Counter
}

// NewGuesses lets each client guess perSecond codes. An adaptive limit applies to each key
// space separately, and rises as the share of valid codes falls.
func NewGuesses(perSecond float64, adaptive bool, limited prometheus.Counter) *Guesses {
	if adaptive {
		perSecond *= fullPrice
	}
	return &Guesses{limits.NewRate(perSecond, guessBurst), adaptive, limited}
}

// budget returns the key of the budget that pays for a client's guesses in a key space.
func (g *Guesses) budget(who limits.Client, space string) limits.Client {
	if g.adaptive {
		who.Scope = space
	}
	return who
}

// price returns what a wrong guess costs.
func (h *Handler) price(space string) int {
	if !h.guesses.adaptive {
		return 1
	}
	return int(fullPrice * min(1, keys.Exposure(h.node.Machine(), space)))
}

// charge counts a wrong guess. Mistyped codes do not count, because anybody can recognize them
// offline.
func (h *Handler) charge(who limits.Client, space string) {
	h.guesses.budgets.ChargeN(who, time.Now(), h.price(space))
}

// admit refuses a client that has guessed too often. It refuses valid codes too, or the client
// could keep guessing. Concurrent requests can overdraw the budget, and the client then waits
// that much longer.
func (h *Handler) admit(ctx context.Context, who limits.Client, r codeRequest) error {
	ok, wait := h.guesses.budgets.Peek(who, time.Now())
	if ok {
		return nil
	}
	if known, err := h.isKnownRedemption(ctx, r); known || err != nil {
		return err
	}
	h.guesses.limited.Inc()
	perSecond := h.guesses.budgets.PerSecond() / float64(max(1, h.price(r.keyspace)))
	p := problem.TooManyGuesses.Errorf("this client may try %.6g codes per second that were not issued", perSecond)
	p.Wait = wait
	return p
}

// isKnownRedemption reports whether a request retries or undoes a redemption.
func (h *Handler) isKnownRedemption(ctx context.Context, r codeRequest) (bool, error) {
	m := h.node.Machine()
	if m == nil || r.reference == "" {
		return false, nil
	}
	if _, err := h.node.Codes(ctx, cluster.Linearizable, r.keyspace); err != nil { // catch up: the redemption may be very recent
		return false, err
	}
	return m.HasRedeemed(r.keyspace, *r.code, r.reference)
}
