package keys

import (
	"strings"
	"unicode"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// termFields are the fields of a take that only redeemable key spaces have.
type termFields struct {
	label          string
	uses           *int64
	expiresAt, ttl *string
}

// parse leaves it to the state machine whether the expiry is in the future, so that a replay gets the original response.
func (f termFields) parse() (t cluster.CodeTerms, err error) {
	if f.uses != nil && (*f.uses < 1 || *f.uses > fsm.MaxUses) {
		return t, problem.Invalidf("uses %d: want 1 to %d", *f.uses, fsm.MaxUses).About("uses")
	}
	if f.expiresAt != nil && f.ttl != nil {
		return t, problem.Invalidf("give either expires_at or ttl, not both")
	}
	expires, err := strictjson.ParseTime("expires_at", f.expiresAt)
	if err != nil {
		return t, err
	}
	if t.TTL, err = strictjson.ParseTTL(f.ttl); err != nil {
		return t, err
	}
	t.Label, t.Uses, t.ExpiresAt = f.label, uint64(strictjson.Value(f.uses)), strictjson.Value(expires)
	return t, CheckText("label", f.label, fsm.MaxLabel)
}

// CheckText checks a field that names something in the caller's own words.
func CheckText(field, text string, most int) error {
	if len(text) > most || strings.ContainsFunc(text, unicode.IsControl) {
		return problem.Invalidf("%s: want at most %d bytes and no control characters", field, most).About(field)
	}
	return nil
}

// CountsJSON returns the counts of codes in a response.
func CountsJSON(c *pb.CodeCounts) client.CodeCounts {
	return client.CodeCounts{Issued: c.GetIssued(), Redeemed: c.GetRedeemed(), Redemptions: c.GetRedemptions(), Revoked: c.GetRevoked()}
}
