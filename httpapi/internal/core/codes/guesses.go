package codes

import (
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/core/keys"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/optional"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

const (
	// guessBurst is how long a client takes to earn a full budget of guesses.
	guessBurst = 10 * time.Second

	// fullPrice is what a wrong guess costs under an adaptive limit if the codes are easy to guess. If they
	// are harder to guess, the price is lower; see guessPrice.
	fullPrice = 1000
)

// Guesses limits how often each client may try voucher codes that were not issued. Each client has a
// budget that refills at a steady rate, and pays a price for each wrong guess.
type Guesses struct {
	budgets  *limits.Rate
	adaptive bool
	limited  prometheus.Counter
}

// NewGuesses returns a limiter that allows each client perSecond wrong guesses per second. It increments the
// counter limited for each request that it refuses.
//
// If adaptive is true, a client has a separate budget for each key space, and may guess faster where codes are
// harder to hit. perSecond then applies to key spaces whose codes are easy to guess. For example, with perSecond =
// 10, a client gets 10 wrong guesses per second if keys.Exposure is 1 or more, and 100 if it is 0.1.
func NewGuesses(perSecond float64, adaptive bool, limited prometheus.Counter) *Guesses {
	// An adaptive budget counts fullPrice units per guess, so that a price can be a fraction of a
	// guess and still be an integer.
	if adaptive {
		perSecond *= fullPrice
	}

	return &Guesses{
		budgets:  limits.NewRate(perSecond, guessBurst),
		adaptive: adaptive,
		limited:  limited,
	}
}

// budgetOf identifies the budget that pays for a client's guesses in a key space. Under an adaptive
// limit, a client has one for each key space, and otherwise one for all.
func (g *Guesses) budgetOf(client limits.Client, space string) limits.Client {
	if g.adaptive {
		client.Scope = space
	}
	return client
}

// guessPrice returns how many units of a client's budget a wrong guess in a key space costs. Under a fixed
// limit, the price is always 1.
//
// Under an adaptive limit, the price follows keys.Exposure, which measures how easy the codes are to guess.
// An exposure of 1 or more costs fullPrice (1,000 units), an exposure of 0.1 costs 100 units, and below 0.001
// guesses are free.
func (h *Handler) guessPrice(space string) int {
	if !h.guesses.adaptive {
		return 1
	}

	exposure := keys.Exposure(h.node.Machine(), space)
	return int(fullPrice * min(1, exposure))
}

// chargeGuess takes the price of a wrong guess from a budget. Callers do not charge for a mistyped code,
// because anybody can recognize one without asking kgs.
func (h *Handler) chargeGuess(budget limits.Client, space string) {
	h.guesses.budgets.ChargeN(budget, time.Now(), h.guessPrice(space))
}

// admitGuess returns an error if the client's budget of wrong guesses is empty. It refuses the request even if the
// code is valid. Otherwise an attacker could keep guessing, because each refusal would mean "wrong code".
//
// admitGuess does not charge the budget. The caller does that later, once it knows that the guess was wrong.
// So concurrent requests can overdraw the budget: if one guess is left, five concurrent requests may all
// pass. The client then waits longer for the budget to refill.
func (h *Handler) admitGuess(ctx context.Context, budget limits.Client, r codeRequest) error {
	hasBudget, wait := h.guesses.budgets.Peek(budget, time.Now())
	if hasBudget {
		return nil
	}

	// A client without budget can still retry and undo its redemptions.
	known, err := h.isKnownRedemption(ctx, r)
	if err != nil {
		return err
	}
	if known {
		return nil
	}

	h.guesses.limited.Inc()
	perSecond := h.guesses.budgets.PerSecond() / float64(max(1, h.guessPrice(r.keyspace)))
	refusal := problem.TooManyGuesses.Errorf(
		"this client may try %.6g codes per second that were not issued", perSecond)
	refusal.Wait = wait
	return refusal
}

// isKnownRedemption reports whether the request's reference has already redeemed its code. Such a
// request is a retry or an undo, not a guess.
func (h *Handler) isKnownRedemption(ctx context.Context, r codeRequest) (bool, error) {
	machine := h.node.Machine()
	// A custom httpapi.Service may have no state machine to ask. Verify and Revoke have no
	// reference.
	if machine == nil || r.reference == "" {
		return false, nil
	}

	// The redemption may have just been made through another node.
	if err := optional.CatchUp(ctx, h.node, cluster.Linearizable); err != nil {
		return false, err
	}
	if _, err := machine.Codes(r.keyspace); err != nil { // a key space without codes is no wrong guess
		return false, err
	}
	return machine.HasRedeemed(r.keyspace, *r.code, r.reference)
}

// wasWrongGuess reports whether a change that ended with err was about a code that was not issued.
func (h *Handler) wasWrongGuess(ctx context.Context, r codeRequest, err error) bool {
	if errors.Is(err, fsm.ErrCodeNotIssued) {
		return true
	}

	// If the client disconnects before the change is applied, the outcome is unknown. A wrong code must still
	// be charged. Otherwise an attacker could guess for free: send redemptions, disconnect each time, and
	// then read the list of redemptions to see which codes worked.
	return errors.Is(err, fsm.ErrOutcomeUnknown) && h.seemsNotIssued(ctx, r)
}

// seemsNotIssued reports whether a code is not issued according to this node's state, which may
// lag. It ignores the cancellation of ctx, so that a client that has disconnected is still charged.
func (h *Handler) seemsNotIssued(ctx context.Context, r codeRequest) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()

	reader, err := h.node.Codes(ctx, cluster.Local, r.keyspace)
	if err != nil {
		return false
	}
	state, _ := reader.Verify(*r.code)
	return state.Refusal == pb.Code_CODE_NOT_ISSUED
}
