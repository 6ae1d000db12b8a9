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

// termFields are the fields of POST /v1/keys that only apply to redeemable key spaces. A
// pointer is nil if its field is absent.
type termFields struct {
	label     string
	uses      *int64
	notBefore *string
	expiresAt *string
	ttl       *string
}

// parse validates the terms of new voucher codes: their label, number of uses, start and expiry.
//
// parse accepts an expiry in the past, and leaves it to the state machine to refuse one. Otherwise a retry could
// fail although its first attempt succeeded. For example, a request issues codes that expire at 12:00, and the
// client retries it at 12:01 with the same idempotency key. The retry must reach the state machine to get the
// original response.
func (f termFields) parse() (cluster.CodeTerms, error) {
	var none cluster.CodeTerms
	if f.uses != nil && (*f.uses < 1 || *f.uses > fsm.MaxUses) {
		return none, problem.Field("uses").Value("%d", *f.uses).Invalidf("want 1 to %d", fsm.MaxUses)
	}
	if f.expiresAt != nil && f.ttl != nil {
		return none, problem.Invalidf("give either expires_at or ttl, not both")
	}

	notBefore, err := strictjson.ParseTime("not_before", f.notBefore)
	if err != nil {
		return none, err
	}
	expiresAt, err := strictjson.ParseExpiry(f.expiresAt)
	if err != nil {
		return none, err
	}
	ttl, err := strictjson.ParseTTL(f.ttl)
	if err != nil {
		return none, err
	}
	if err := CheckText("label", f.label, fsm.MaxLabel); err != nil {
		return none, err
	}

	return cluster.CodeTerms{
		Label:     f.label,
		Uses:      uint64(strictjson.Value(f.uses)),
		NotBefore: strictjson.Value(notBefore),
		ExpiresAt: strictjson.Value(expiresAt),
		TTL:       ttl,
	}, nil
}

// refuseTimes replaces fsm.ErrLinkTimes for new codes, because the text of that error is about links.
func refuseTimes(terms cluster.CodeTerms) error {
	if terms.NotBefore != 0 {
		return problem.InvalidTimes.Errorf(
			"the codes would never be valid: they must expire in the future, and after their start; a ttl counts from now")
	}
	return problem.InvalidTimes.Errorf("the codes would have expired already by the cluster's clock")
}

// CheckText refuses a free-text field, such as a label, that is too long or has control characters.
func CheckText(field, text string, maxBytes int) error {
	if len(text) > maxBytes || strings.ContainsFunc(text, unicode.IsControl) {
		return problem.Field(field).Invalidf("want at most %d bytes and no control characters", maxBytes)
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
