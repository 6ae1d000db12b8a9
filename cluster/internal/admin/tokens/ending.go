package tokens

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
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

// purpose is what a token can do, and for whom. A successor has the same one, because a team may
// give one name to the tokens of several programs.
type purpose struct {
	owner    string
	role     pb.Role
	keyspace string
	domain   string
	checkout bool
	maxLinks uint64
}

func purposeOf(token fsm.IdentifiedToken) purpose {
	return purpose{
		owner:    cmp.Or(token.Name, token.ID),
		role:     token.Role,
		keyspace: token.Keyspace,
		domain:   token.Domain,
		checkout: token.Checkout,
		maxLinks: token.MaxLinks,
	}
}

// findEnding needs all tokens, the oldest first.
func findEnding(all []fsm.IdentifiedToken, now time.Time) (ending []fsm.IdentifiedToken) {
	coveredUntil := map[purpose]int64{} // the last expiry of the newer tokens
	for _, token := range slices.Backward(all) {
		isSession := token.Person != ""
		purpose := purposeOf(token)
		expiry := cmp.Or(token.ExpiresAt, math.MaxInt64)
		if isSession || expiry <= coveredUntil[purpose] {
			continue
		}

		coveredUntil[purpose] = expiry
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
