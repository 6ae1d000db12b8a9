package httpapi

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func TestTheSameWordsCreateAKeyspaceOfAnyReleaseAgain(t *testing.T) {
	t.Parallel()
	withShop(t, 1, func(t *testing.T, s *shop) {
		create := func(name, words string) exchange {
			const form = `"alphabet":"crockford32","length":8,"standalone":true`
			return s.send("POST /v1/keyspaces", `{"name":"`+name+`",`+form+`,"blocklist":[`+words+`]}`)
		}

		// The first and the last list are equally long, so their number of words cannot tell them apart.
		for name, stored := range map[string][]string{
			"literal": {"bad", "pig"},
			"exact":   {"bad"},
			"current": {"bad", "p1g"},
		} {
			_, err := s.Node("n1").CreateKeyspace(harness.Patient(t), &pb.CreateKeyspace{Keyspace: &pb.Keyspace{
				Name:       name,
				Alphabet:   keyspace.Alphabets["crockford32"],
				Length:     8,
				Standalone: true,
				Blocklist:  stored,
			}}, nil)
			check.NoError(t, err)

			again := create(name, `"pig","bad"`).wantStatus(200)
			check.Equal(t, strings.Contains(again.Body.String(), "keeps the blocklist"), name != "current")
			create(name, `"pig","sad"`).wantProblem(409, "keyspace_exists")
		}

		create("new", `"pig","bad"`).wantStatus(201)
		check.DeepEqual(t, check.Must(s.Node("n1").Machine().Keyspace("new")).Blocklist, []string{"bad", "p1g"})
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
