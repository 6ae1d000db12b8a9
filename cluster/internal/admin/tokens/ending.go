package tokens

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
)

const (
	// noticePeriod is how long before its expiry a token needs a successor. The notice lasts as long
	// afterwards, so that it does not end at the moment when requests begin to fail. It ends earlier
	// if a new token or session makes the state machine delete the expired ones.
	noticePeriod = 7 * 24 * time.Hour
	// minLifetime separates the tokens on which programs depend from those that are meant to expire.
	minLifetime = 2 * noticePeriod
)

// Ending returns the tokens that an admin should renew or revoke, the first to expire first.
func (c *Checker) Ending() []fsm.IdentifiedToken {
	if !c.KnownRequired() {
		return nil
	}
	return findEnding(c.Machine.Tokens(), c.Now())
}

// findEnding needs all tokens, the oldest first.
func findEnding(all []fsm.IdentifiedToken, now time.Time) (ending []fsm.IdentifiedToken) {
	coveredUntil := map[string]int64{} // the last expiry of each owner's newer tokens
	for _, token := range slices.Backward(all) {
		isSession := token.Person != ""
		owner := cmp.Or(token.Name, token.ID)
		expiry := cmp.Or(token.ExpiresAt, math.MaxInt64)
		if isSession || expiry <= coveredUntil[owner] {
			continue
		}

		coveredUntil[owner] = expiry
		if needsNotice(token, now) {
			ending = append(ending, token)
		}
	}

	slices.SortStableFunc(ending, func(a, b fsm.IdentifiedToken) int { return cmp.Compare(a.ExpiresAt, b.ExpiresAt) })
	return ending
}

func needsNotice(token fsm.IdentifiedToken, now time.Time) bool {
	if token.ExpiresAt == 0 {
		return false
	}

	expiry := time.UnixMilli(token.ExpiresAt)
	lifetime := expiry.Sub(time.UnixMilli(token.CreatedAt))
	return lifetime >= minLifetime && expiry.Sub(now).Abs() < noticePeriod
}
