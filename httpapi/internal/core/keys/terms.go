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

// termFields are the fields of POST /v1/keys that only apply to redeemable key spaces.
type termFields struct {
	label          string
	uses           *int64
	expiresAt, ttl *string
}

// parse validates the terms. Only the state machine checks that the expiry is in the future, so
// that a late retry still gets the original response.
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

// CheckText refuses a free-text field, such as a label, that is too long or has control characters.
func CheckText(field, text string, maxBytes int) error {
	if len(text) > maxBytes || strings.ContainsFunc(text, unicode.IsControl) {
		return problem.Invalidf("%s: want at most %d bytes and no control characters", field, maxBytes).About(field)
	}
	return nil
}

// CountsJSON converts the counts of codes for a response.
func CountsJSON(c *pb.CodeCounts) client.CodeCounts {
	return client.CodeCounts{
		Issued:      c.GetIssued(),
		Redeemed:    c.GetRedeemed(),
		Redemptions: c.GetRedemptions(),
		Revoked:     c.GetRevoked(),
	}
}
