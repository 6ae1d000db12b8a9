package shop

import (
	"net/http"

	"github.com/kgs-cluster/kgs/test/sim/wire"
)

// mail is a job that issues codes with an idempotency key. It may fail and revoke them, and then runs again.
// That run must not get revoked codes (P5).
func (s *Shop) mail() error {
	request := wire.Request{
		Method: http.MethodPost,
		Path:   "/v1/keys",
		Body:   wire.Object("keyspace", s.space, "count", 2),
		Header: map[string]string{"Idempotency-Key": s.name("mailing")},
	}

	var issued struct{ Take string }
	if err := s.expect(s.settleRequest(s.random.Int(), request), "", &issued); err != nil {
		return err
	}

	refusal := ""
	if s.random.IntN(2) == 0 {
		refusal = "code_revoked"
		revoked := s.settle(s.random.Int(), http.MethodPost, "/v1/codes/revoke", wire.Object("keyspace", s.space, "take", issued.Take))
		if err := s.expect(revoked, "", &struct{}{}); err != nil {
			return err
		}
	}

	// If a day has gone by, the request is a new one.
	again := s.settleRequest(s.random.Int(), request)
	var repeated struct{ Take string }
	if again.Status/100 == 2 && again.Decode(&repeated) == nil && repeated.Take != issued.Take {
		return nil
	}
	return s.expect(again, refusal, &repeated)
}
