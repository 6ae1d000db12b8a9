package linktable

import (
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A link's row contains its redirect rules and the hash of its password. Only the HTTP layer interprets these
// fields. The state machine just limits their size, so that the largest link still fits into the link cache
// and into a chunk of the change log.
const (
	// MaxRules is the number of redirect rules that a link can have.
	MaxRules = 32
	// MaxRuleValues limits the languages, countries and query parameters in all rules of a link.
	MaxRuleValues = 256
	// MaxRuleBytes limits the encoded size of all rules of a link.
	MaxRuleBytes = 6 << 10
	// MaxPasswordHash limits the hash of a password, in bytes.
	MaxPasswordHash = 128
)

// MeasureRules returns the numbers that MaxRuleValues and MaxRuleBytes limit.
func MeasureRules(rules []*pb.Rule) (values, bytes int) {
	for _, r := range rules {
		values += len(r.GetLanguages()) + len(r.GetCountries()) + len(r.GetQuery())
		bytes += proto.Size(r)
	}
	return values, bytes
}

func checkRulesAndPassword(rules []*pb.Rule, hash string) *pb.Result {
	if values, bytes := MeasureRules(rules); len(rules) > MaxRules || values > MaxRuleValues || bytes > MaxRuleBytes {
		return refusal.New(pb.Code_INVALID, "%d rules with %d values and %d bytes", len(rules), values, bytes)
	}
	if len(hash) > MaxPasswordHash {
		return refusal.New(pb.Code_INVALID, "a password hash of %d bytes", len(hash))
	}
	return nil
}
