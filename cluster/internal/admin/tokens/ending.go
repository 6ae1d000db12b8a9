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
	// noticePeriod is how long before a token's expiry the admin is warned. The warning stays for the same time
	// after the expiry, so that it does not disappear just when requests begin to fail. The warning ends earlier if
	// the expired token is deleted, which happens whenever somebody creates a token or signs in.
	noticePeriod = 7 * 24 * time.Hour
	// minLifetime is the shortest lifetime of a token that gets a warning. A token with a shorter lifetime is
	// probably meant to expire.
	minLifetime = 2 * noticePeriod
)

// Ending returns the tokens that an admin should renew or revoke, ordered by expiry. These tokens expire soon
// or have just expired, and no newer token replaces them.
func (c *Checker) Ending() []fsm.IdentifiedToken {
	if !c.InUse() {
		return nil
	}
	return findEnding(c.Machine.Tokens(), c.Now())
}

// purpose is a token's owner and its rights. A newer token replaces an older one only if both have the same
// purpose. The name alone is not enough: a team may have two tokens named "shop" for different key spaces,
// and renewing one of them must not silence the warning about the other.
type purpose struct {
	owner     string
	role      pb.Role
	keyspaces string
	domain    string
	checkout  bool
	maxLinks  uint64
}

func purposeOf(token fsm.IdentifiedToken) purpose {
	return purpose{
		owner:     cmp.Or(token.Name, token.ID),
		role:      token.Role,
		keyspaces: fsm.TokenKeyspaces(token.Keyspaces()).String(),
		domain:    token.Domain,
		checkout:  token.Checkout,
		maxLinks:  token.MaxLinks,
	}
}

// findEnding implements Ending. The caller must pass every token, the oldest first. A token counts as replaced if a
// newer token with the same purpose is valid at least as long. Sessions of people get no warning.
func findEnding(all []fsm.IdentifiedToken, now time.Time) (ending []fsm.IdentifiedToken) {
	coveredUntil := map[purpose]int64{} // for each purpose, the latest expiry among the newer tokens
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

// needsNotice reports whether a long-lived token is within noticePeriod of its expiry, before or after it.
func needsNotice(token fsm.IdentifiedToken, now time.Time) bool {
	if token.ExpiresAt == 0 {
		return false
	}

	expiry := time.UnixMilli(token.ExpiresAt)
	lifetime := expiry.Sub(time.UnixMilli(token.CreatedAt))
	return lifetime >= minLifetime && expiry.Sub(now).Abs() < noticePeriod
}
