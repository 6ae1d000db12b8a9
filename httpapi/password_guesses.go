package httpapi

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/internal/password"
)

// guesses are the budgets for wrong passwords on this node. A link is identified by its hash, so a new password starts
// with full budgets. That of an address is much smaller than that of the link, so one address cannot lock others out.
type guesses struct{ ofAddress, ofLink *limiters }

func newGuesses() guesses {
	return guesses{
		ofAddress: newLimiters(1.0/60, 10*time.Minute), // 10, then one a minute
		ofLink:    newLimiters(0.5, 200*time.Second),   // 100, then 30 a minute
	}
}

var errWrongPassword = refusef(kindWrongPassword, "upper and lower case matter")

// verifyPassword returns nil if text is the password with this hash. While a budget is spent, it refuses the right
// password too; otherwise guessing could go on.
func (s *Server) verifyPassword(ctx context.Context, r *http.Request, hash, text string) error {
	client := s.addressKey(r)
	visitor, link := limiterKey{hash, client.address}, limiterKey{token: hash}
	refusal := s.limitGuesses(visitor, link)
	if refusal != nil {
		return refusal
	}
	err := s.hashing.run(ctx, client, func() {
		// The guesses that were ahead in the queue may have spent the budget.
		if refusal = s.limitGuesses(visitor, link); refusal == nil && !password.Matches(hash, text) {
			s.guesses.ofAddress.charge(visitor, time.Now())
			s.guesses.ofLink.charge(link, time.Now())
			refusal = errWrongPassword
		}
	})
	return cmp.Or(err, refusal)
}

func (s *Server) limitGuesses(visitor, link limiterKey) error {
	ok, wait := s.guesses.ofAddress.look(visitor, time.Now())
	if ok {
		ok, wait = s.guesses.ofLink.look(link, time.Now())
	}
	if ok {
		return nil
	}
	s.metrics.limitedGuesses.Inc()
	return tooManyRequests(wait, "too many wrong passwords for this link; try again in %d s", wait)
}
