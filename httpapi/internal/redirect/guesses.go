package redirect

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/internal/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/password"
	"github.com/kgs-cluster/kgs/httpapi/internal/problem"
)

// guesses are the budgets for wrong passwords on this node. A link is identified by its hash, so a new password starts
// with full budgets. The budget of an address is much smaller than the link's, so one address cannot lock
// others out.
type guesses struct{ ofAddress, ofLink *limits.Rate }

func newGuesses() guesses {
	return guesses{
		ofAddress: limits.NewRate(1.0/60, 10*time.Minute), // 10, then one a minute
		ofLink:    limits.NewRate(0.5, 200*time.Second),   // 100, then 30 a minute
	}
}

var errWrongPassword = problem.WrongPassword.Errorf("upper and lower case matter")

// verifyPassword returns nil if text is the password with this hash. While a budget is spent, it refuses the right
// password too; otherwise guessing could go on.
func (h *Handler) verifyPassword(ctx context.Context, r *http.Request, hash, text string) error {
	client := limits.ClientAt(h.site.ClientAddress(r))
	visitor, link := limits.Client{Token: hash, Address: client.Address}, limits.Client{Token: hash}
	refusal := h.limitGuesses(visitor, link)
	if refusal != nil {
		return refusal
	}
	err := h.hashing.Run(ctx, client, func() {
		// The guesses that were ahead in the queue may have spent the budget.
		if refusal = h.limitGuesses(visitor, link); refusal == nil && !password.Matches(hash, text) {
			h.guesses.ofAddress.Charge(visitor, time.Now())
			h.guesses.ofLink.Charge(link, time.Now())
			refusal = errWrongPassword
		}
	})
	return cmp.Or(err, refusal)
}

func (h *Handler) limitGuesses(visitor, link limits.Client) error {
	ok, wait := h.guesses.ofAddress.Peek(visitor, time.Now())
	if ok {
		ok, wait = h.guesses.ofLink.Peek(link, time.Now())
	}
	if ok {
		return nil
	}
	h.metrics.LimitedGuesses.Inc()
	return problem.RateLimited(wait, "too many wrong passwords for this link; try again in %d s", wait)
}
