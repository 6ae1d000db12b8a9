package httpapi

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// supplying returns the body that registers a token with the role keys. more are further members.
func supplying(text, more string) string {
	return fmt.Sprintf(`{"token":%q,"role":"keys"%s}`, text, more)
}

func TestASuppliedToken(t *testing.T) {
	withDomains(t, func(t *testing.T, n *listedNode) {
		admin := newTeam(n)["root"]
		text := fsm.NewToken()
		id, secret := text[4:12], text[13:]
		post := func(body string) exchange {
			return send(t, n.s, "POST", "/v1/tokens", body, admin).wantNoText(secret)
		}

		first := post(supplying(text, `,"ttl":"2m"`)).wantStatus(http.StatusCreated).wantText(id)
		send(t, n.s, "POST", "/v1/keys", "", "X-Api-Key: "+text).wantSuccess()

		time.Sleep(time.Minute)
		again := post(supplying(text, `,"ttl":"120s"`)).wantStatus(http.StatusOK)
		check.Equal(t, again.Body.String(), first.Body.String())
		post(supplying(text, `,"ttl":"3m"`)).wantProblem(http.StatusConflict, "token_exists", "ttl 2m0s, not 3m0s")

		time.Sleep(2 * time.Minute)
		post(supplying(text, `,"ttl":"2m"`)).wantProblem(http.StatusConflict, "token_expired", id)

		send(t, n.s, "DELETE", "/v1/tokens/"+id, "", admin).wantSuccess()
		post(supplying(text, `,"ttl":"2m"`)).wantProblem(http.StatusConflict, "token_revoked", id)

		for _, malformed := range []string{"", text + "\n", text[1:], "kgs_" + id + "_" + strings.Repeat("a", 43)} {
			post(supplying(malformed, "")).wantProblem(http.StatusBadRequest, "invalid_request", "token")
		}
		post(`{"role":"keys","token":["` + text + `"]}`).wantStatus(http.StatusBadRequest)
	})
}

func TestOnlyAdminsSupplyTokens(t *testing.T) {
	withDomains(t, func(t *testing.T, n *listedNode) {
		newTeam(n)
		send(t, n.s, "POST", "/v1/tokens", supplying(fsm.NewToken(), "")).wantStatus(http.StatusUnauthorized)

		for _, caller := range []*pb.CreateToken{
			{Role: pb.Role_READ},
			{Role: pb.Role_KEYS},
			{Role: pb.Role_WRITE},
			{Role: pb.Role_EDITOR},
			{Role: pb.Role_ADMIN},
			{Role: pb.Role_READ, Keyspace: fsm.DefaultKeyspace},
			{Role: pb.Role_KEYS, Keyspace: fsm.DefaultKeyspace},
			{Role: pb.Role_KEYS, Keyspace: fsm.DefaultKeyspace, Checkout: true},
			{Role: pb.Role_WRITE, MaxLinks: 1},
			{Role: pb.Role_EDITOR, Domain: "go.example"},
			{Role: pb.Role_EDITOR, Name: "ann", Person: "Ann", Ttl: time.Hour.Milliseconds()},
			{Role: pb.Role_ADMIN, Name: "bob", Person: "Bob", Ttl: time.Hour.Milliseconds()},
		} {
			own := check.Must(n.CreateToken(t.Context(), caller)).Text
			text := fsm.NewToken()
			answer := send(t, n.s, "POST", "/v1/tokens", supplying(text, ""), "X-Api-Key: "+own)
			use := send(t, n.s, "GET", "/v1/tokens/self", "", "X-Api-Key: "+text)

			if caller.Role == pb.Role_ADMIN {
				answer.wantStatus(http.StatusCreated)
				use.wantSuccess()
			} else {
				answer.wantStatus(http.StatusForbidden)
				use.wantStatus(http.StatusUnauthorized)
			}
		}
	})
}
