package httpapi

import (
	"io"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

const order = `,"reference":"order"`

func TestRestrictedKeyspace(t *testing.T) {
	t.Parallel()
	withShop(t, 3, func(t *testing.T, s *shop) {
		editor := "X-Api-Key: " + s.token(&pb.CreateToken{Role: pb.Role_EDITOR})
		own := "X-Api-Key: " + s.token(&pb.CreateToken{Role: pb.Role_KEYS, Keyspace: "gifts"})
		for id := range s.servers { // n1 knows at once what any node has changed
			for _, status := range []int{201, 403} {
				if _, err := s.client(id).UpdateKeyspace(harness.Patient(t), "gifts", client.KeyspaceChanges{Restricted: new(status == 403)}); err != nil {
					t.Fatal(err)
				}
				s.send("POST /v1/keys", `{"keyspace":"gifts"}`, editor).wantStatus(status)
			}
		}
		for action, more := range map[string]string{"verify": "", "redeem": order, "undo": order, "revoke": ""} {
			code := s.take("").Keys[0]
			s.about(action, code, more, editor).wantProblem(403, "forbidden")
			s.about(action, code, more, own).wantStatus(200)
		}
		for _, list := range []string{"takes", "labels", "redemptions", "used", "unused"} {
			s.send("GET /v1/keyspaces/gifts/"+list, "", editor).wantProblem(403, "forbidden")
			s.send("GET /v1/keyspaces/gifts/"+list, "", own).wantStatus(200)
		}
		s.send("GET /v1/keyspaces/gifts", "", editor).wantStatus(200)

		s.send("POST /v1/keyspaces", `{"name":"ids","alphabet":"digits","length":9,"restricted":true}`).wantStatus(201)
		const link = `{"url":"https://a.example/","keyspace":"ids"}`
		s.send("GET /v1/keys/123456789?keyspace=ids", "", editor).wantProblem(403, "forbidden")
		s.send("POST /v1/links", link, editor).wantProblem(403, "forbidden")
		s.send("POST /v1/links/batch", link, editor, "Content-Type: application/x-ndjson").wantText(`"forbidden"`)
		s.send("POST /v1/links", link).wantStatus(201)
		s.send("PATCH /v1/keyspaces/default", `{"restricted":true}`).wantProblem(400, "invalid_request")
	})
}

// Returned keys are issued again, so an outsider would know somebody's keys.
func TestRestrictionStopsReturns(t *testing.T) {
	t.Parallel()
	withShop(t, 1, func(t *testing.T, s *shop) {
		s.send("POST /v1/keyspaces", `{"name":"ids","alphabet":"digits","length":9}`).wantStatus(201)
		writer := "X-Api-Key: " + s.token(&pb.CreateToken{Role: pb.Role_WRITE, Name: "app"})
		own := "X-Api-Key: " + s.token(&pb.CreateToken{Role: pb.Role_KEYS, Name: "app", Keyspace: "ids"})
		taken := s.send("POST /v1/keys", `{"keyspace":"ids"}`, writer, "Accept: text/plain").wantStatus(201)
		body := `{"receipt":"` + taken.Header().Get("X-Kgs-Receipt") + `","keys":["` + strings.TrimSpace(taken.Body.String()) + `"]}`
		s.send("PATCH /v1/keyspaces/ids", `{"restricted":true}`).wantStatus(200)
		s.send("POST /v1/keys/return", body, writer).wantProblem(403, "forbidden")
		s.send("POST /v1/keys/return", body, own).wantStatus(200)
	})
}

func TestRestrictionDuringASlowBatch(t *testing.T) {
	t.Parallel()
	withShop(t, 3, func(t *testing.T, s *shop) {
		s.send("POST /v1/keyspaces", `{"name":"ids","alphabet":"digits","length":9}`).wantStatus(201)
		writer := "X-Api-Key: " + s.token(&pb.CreateToken{Role: pb.Role_WRITE})
		line := func(space string) string {
			return `{"url":"https://a.example/` + space + `","keyspace":"` + space + "\"}\n"
		}
		if s.Leader() == "n1" {
			s.TransferTo(t, "n2")
		}
		body, upload := io.Pipe()
		go func() {
			defer upload.Close()
			_, _ = io.WriteString(upload, line("ids"))
			time.Sleep(6 * time.Second) // longer than the timeout
			s.send("PATCH /v1/keyspaces/ids", `{"restricted":true}`)
			_, _ = io.WriteString(upload, "{\n"+line("none")+line("ids")+line("default"))
		}()
		answer := sendRequest(t, s.servers["n1"], httptest.NewRequest("POST", "/v1/links/batch", body), writer).wantStatus(200)
		lines := strings.Split(answer.Body.String(), "\n")
		for i, want := range []string{"forbidden", "invalid_", "keyspace_not_found", "forbidden", "a.example/default"} {
			if !strings.Contains(lines[i], want) {
				t.Errorf("line %d: %s, want %s", i+1, lines[i], want)
			}
		}
	})
}

func TestTokensOfACheckoutAndOfADomain(t *testing.T) {
	t.Parallel()
	withShop(t, 1, func(t *testing.T, s *shop) {
		s.send("POST /v1/tokens", `{"role":"keys","checkout":true}`).wantProblem(400, "invalid_request")
		till := "X-Api-Key: " + s.send("POST /v1/tokens", `{"role":"keys","keyspace":"gifts","checkout":true}`).member("token")
		s.send("GET /v1/tokens/self", "", till).wantText(`"checkout":true`)
		code := s.take("").Keys[0]
		s.about("verify", code, "", till).wantStatus(200)
		s.about("redeem", code, order, till).wantStatus(200)
		s.about("undo", code, order, till).wantStatus(200)
		s.about("revoke", code, "", till).wantProblem(403, "forbidden")
		s.send("POST /v1/keys", "", till).wantProblem(403, "forbidden")
		tenant := "X-Api-Key: " + s.token(&pb.CreateToken{Role: pb.Role_WRITE, Domain: "default"})
		for _, list := range []string{"takes", "labels", "redemptions"} {
			s.send("GET /v1/keyspaces/gifts/"+list, "", till).wantProblem(403, "forbidden")
			s.send("GET /v1/keyspaces/gifts/"+list, "", tenant).wantProblem(403, "wrong_domain")
		}
	})
}

func TestGuessLimitFollowsTheShareOfValidCodes(t *testing.T) {
	t.Parallel()
	withShop(t, 1, func(t *testing.T, s *shop) {
		s.send("POST /v1/keyspaces", `{"name":"pins","alphabet":"digits","length":7,"redeemable":true}`).wantStatus(201)
		s.send("POST /v1/keys", `{"keyspace":"pins"}`).wantText(`"warning":"these codes can be guessed`)
		text := s.send("POST /v1/keys", `{"keyspace":"pins"}`, s.admin, "Accept: text/plain")
		gifts := s.take(`,"count":10000`)
		if warning := text.Header().Get("X-Kgs-Warning"); warning == "" || gifts.Warning != "" {
			t.Errorf("pins warn with %q, gifts with %q", warning, gifts.Warning)
		}
		pin := func(action, code, more string) exchange {
			return s.send("POST /v1/codes/"+action, `{"keyspace":"pins","code":"`+code+`"`+more+`}`)
		}
		paid := strings.TrimSpace(text.Body.String())
		pin("redeem", paid, order).wantStatus(200)
		perm, _, _ := s.Node("n1").Machine().Space("pins")
		for range 12 * DefaultGuessLimit {
			pin("verify", string(perm.AppendKey(nil, perm.Size()-1)), "")
			s.about("verify", s.notIssued(), "").wantStatus(200)
		}
		pin("redeem", paid, `,"reference":"other"`).wantProblem(429, "too_many_guesses")
		pin("undo", paid, `,"reference":"other"`).wantProblem(429, "too_many_guesses")

		s.servers["n1"] = serverWith(t, Config{Service: s.Node("n1"), Auth: true, GuessLimit: MinRate})
		s.about("verify", s.notIssued(), "").wantStatus(200)
		s.about("verify", gifts.Keys[0], "").wantProblem(429, "too_many_guesses")
		pin("redeem", paid[:3]+"\u2013"+paid[3:], order).wantStatus(200)
		pin("undo", paid, order).wantText(`"undone":true`)
		pin("undo", paid, order).wantText(`"undone":true`)
	})
}

func TestP5_RetriedChangesOfACodeAreReplays(t *testing.T) {
	t.Parallel()
	withShop(t, 1, func(t *testing.T, s *shop) {
		code := s.take("").Keys[0]
		for _, c := range [][2]string{{"redeem", order}, {"undo", order}, {"revoke", ""}} {
			headers := []string{s.admin, "Idempotency-Key: " + c[0]}
			first := s.about(c[0], code, c[1], headers...).wantStatus(200).wantHeader("Idempotent-Replay", "").Body.String()
			s.about(c[0], s.notIssued(), c[1], headers...).wantProblem(404, "code_not_issued")
			s.send("POST /v1/keys", "", headers...).wantStatus(201)
			s.about(c[0], code, c[1], headers...).wantHeader("Idempotent-Replay", "true").wantBody(first)
		}
	})
}
