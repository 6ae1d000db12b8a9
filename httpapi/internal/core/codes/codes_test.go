package codes

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/apitest"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// serve lets each client guess ten codes at once, and one more per second.
func serve(t *testing.T, node *fakenode.Node) *apitest.API {
	api := apitest.New(t, node)
	h := New(spellingNode{node}, api.Access, NewGuesses(1, false, api.Metrics.LimitedCodes))
	api.Handle("POST /v1/codes/verify", h.Verify)
	api.Handle("POST /v1/codes/redeem", h.Redeem)
	api.Handle("POST /v1/codes/revoke", h.Revoke)
	api.Handle("GET /v1/keyspaces/:name/redemptions", h.Redemptions)
	return api
}

// spellingNode finds the code "typo" mistyped.
type spellingNode struct{ *fakenode.Node }

func (spellingNode) Machine() *fsm.Machine { return nil }

func (n spellingNode) VerifyCode(ctx context.Context, space, code string) (fsm.CodeState, error) {
	if code == "typo" {
		return fsm.CodeState{Refusal: pb.Code_CODE_MISTYPED}, nil
	}
	return n.Node.VerifyCode(ctx, space, code)
}

// about sends a request about a code. more are further members.
func about(api *apitest.API, action, code, more string, headers ...string) apitest.Response {
	return api.Send("POST", "/v1/codes/"+action, `{"keyspace":"gifts","code":"`+code+`"`+more+`}`, headers...)
}

const order = `,"reference":"a"`

func TestInvalidRequests(t *testing.T) {
	api := serve(t, &fakenode.Node{})
	for _, more := range []string{"", `,"reference":""`, `,"reference":"a\nb"`, `,"reference":"` + strings.Repeat("x", 257) + `"`} {
		about(api, "redeem", "V-1", more).WantProblem(400, "invalid_request", "reference")
	}
	api.Send("POST", "/v1/codes/verify", `{"code":"V-1"}`).WantProblem(400, "invalid_request", "keyspace")
	api.Send("POST", "/v1/codes/verify", `{"keyspace":"gifts"}`).WantProblem(400, "invalid_request", "code")
	about(api, "revoke", "V-1", `,"take":"1"`).WantProblem(400, "invalid_request", "either")
	api.Send("POST", "/v1/codes/revoke", `{"keyspace":"gifts"}`).WantProblem(400, "invalid_request", "either")
	api.Send("POST", "/v1/codes/revoke", `{"keyspace":"gifts","take":"one"}`).WantProblem(404, "take_not_found")
	for _, query := range []string{"format=xml", "format=csv&limit=5", "cursor=!", "limit=0"} {
		api.Send("GET", "/v1/keyspaces/gifts/redemptions?"+query, "").WantProblem(400, "invalid_request")
	}
	api.WantUnasked()
}

// Clients take a refusal with an index as proof that their earlier attempts had no effect.
func TestTheRefusalOfAnUnconfirmedRedemptionIsNotFinal(t *testing.T) {
	for err, index := range map[error]string{fsm.ErrRedemptionsLost: "7", fsm.ErrRedemptionUnconfirmed: ""} {
		about(serve(t, &fakenode.Node{Err: err}), "redeem", "V-1", order).WantProblem(409, "redemptions_lost").WantHeader("X-Kgs-Index", index)
	}
}

func TestTypedCodesAreCleaned(t *testing.T) {
	node := &fakenode.Node{}
	api := serve(t, node)
	for typed, want := range map[string]string{
		` V-12\u00a034\n`:                      "V-1234",
		strings.Repeat("a", maxTyped-1) + "éa": strings.Repeat("a", maxTyped-1) + "?", // cut within a character
	} {
		about(api, "verify", typed, "").WantStatus(200)
		if got := node.Asked()[0].(fakenode.Call).Args[1]; got != want {
			t.Errorf("%q reached the node as %q, want %q", typed, got, want)
		}
	}
}

func TestGuessesAreLimitedForEachToken(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		one, two := fsm.NewToken(), fsm.NewToken()
		api := serve(t, &fakenode.Node{Roles: map[string]pb.Role{one: pb.Role_KEYS, two: pb.Role_KEYS}})
		guesser := "X-Api-Key: " + one
		for range 5 {
			about(api, "verify", "typo", "", guesser).WantStatus(200)
			about(api, "verify", "V-1", "", guesser).WantStatus(200)
			about(api, "verify", fakenode.NotIssued, "", guesser).WantStatus(200)
			about(api, "revoke", fakenode.NotIssued, "", guesser).WantProblem(404, "code_not_issued")
		}
		about(api, "verify", "V-1", "", guesser).WantProblem(429, "too_many_guesses")
		about(api, "redeem", "V-1", order, guesser).WantProblem(429, "too_many_guesses")
		about(api, "verify", "V-1", "", "X-Api-Key: "+two).WantStatus(200)
		time.Sleep(time.Second)
		about(api, "redeem", "V-1", order, guesser).WantStatus(200)
	})
}

// A client that hangs up before each answer pays for its misses, and only for those.
func TestGuessesWithAnUnknownOutcome(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		api := serve(t, &fakenode.Node{Err: fsm.ErrOutcomeUnknown})
		for range 10 {
			about(api, "redeem", "V-1", order).WantProblem(504, "outcome_unknown")
			about(api, "redeem", fakenode.NotIssued, order).WantProblem(504, "outcome_unknown")
		}
		about(api, "redeem", "V-1", order).WantProblem(429, "too_many_guesses")
	})
}
