package httpapi

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestTheSameWordsCreateAKeyspaceAgain(t *testing.T) {
	t.Parallel()
	withShop(t, 1, func(t *testing.T, s *shop) {
		create := func(words string) exchange {
			const form = `"name":"ids","alphabet":"crockford32","length":8,"standalone":true`
			return s.send("POST /v1/keyspaces", `{`+form+`,"blocklist":[`+words+`]}`)
		}

		create(`"pig","bad"`).wantStatus(201)
		check.DeepEqual(t, check.Must(s.Node("n1").Machine().Keyspace("ids")).Blocklist, []string{"bad", "p1g"})

		create(`"pig","bad"`).wantStatus(200)
		create(`"pig","sad"`).wantProblem(409, "keyspace_exists")
	})
}

func TestAGuessInALongFormIsNotIssued(t *testing.T) {
	t.Parallel()
	withShop(t, 1, func(t *testing.T, s *shop) {
		s.send("POST /v1/keyspaces", `{"name":"cards","alphabet":"digits","length":33}`).wantProblem(400, "invalid_keyspace")
		made := s.send("POST /v1/keyspaces", `{"name":"cards","alphabet":"digits","length":32,"redeemable":true}`).wantStatus(201)
		check.Contains(t, made.Body.String(), `"size":9000000000000000,`)

		guess := strings.Repeat("7", 32)
		verified := s.send("POST /v1/codes/verify", `{"keyspace":"cards","code":"`+guess+`"}`).wantStatus(200)
		check.Contains(t, verified.Body.String(), `"not_issued"`)

		s.send("POST /v1/keyspaces", `{"name":"ids","alphabet":"digits","length":32,"standalone":true}`).wantStatus(201)
		inspected := s.send("GET /v1/keys/"+guess+"?keyspace=ids", "").wantStatus(200)
		check.Contains(t, inspected.Body.String(), `"unnumbered":true`)
	})
}
