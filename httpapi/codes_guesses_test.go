package httpapi

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// till sends requests about the codes of a stockedNode. Each client may guess ten codes at once, and one
// more per second.
type till struct {
	*stockedNode
	t *testing.T
	s *Server

	outcome *cluster.Outcome // if set, that of each change of a code
}

func newTill(t *testing.T) *till {
	n := &till{stockedNode: newStockedNode(t), t: t}
	n.s = n.server(t, Config{Service: n, Auth: true, GuessLimit: 1})
	return n
}

func (n *till) ChangeCode(ctx context.Context, op *pb.ChangeCode, idem *pb.IdempotencyKey) (*pb.CodeChange, cluster.Outcome) {
	if n.outcome != nil {
		return nil, *n.outcome
	}
	return n.testNode.ChangeCode(ctx, op, idem)
}

// about sends a request about a code as ann, unless a header says otherwise. more are further members.
func (n *till) about(action, code, more string, headers ...string) exchange {
	n.t.Helper()
	headers = slices.Insert(headers, 0, "X-Api-Key: "+n.ann)
	return send(n.t, n.s, "POST", "/v1/codes/"+action, `{"keyspace":"vouchers","code":"`+code+`"`+more+`}`, headers...)
}

const forAnOrder = `,"reference":"a"`

func TestInvalidRequestsAboutCodes(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newTill(t)
		s := node.server(t, Config{})
		for _, more := range []string{"", `,"reference":""`, `,"reference":"a\nb"`, `,"reference":"` + strings.Repeat("x", 257) + `"`} {
			node.about("redeem", node.code, more).wantProblem(400, "invalid_request", "reference")
		}
		send(t, s, "POST", "/v1/codes/verify", `{"code":"V-1"}`).wantProblem(400, "invalid_request", "keyspace")
		send(t, s, "POST", "/v1/codes/verify", `{"keyspace":"vouchers"}`).wantProblem(400, "invalid_request", "code")
		node.about("revoke", node.code, `,"take":"1"`).wantProblem(400, "invalid_request", "either")
		send(t, s, "POST", "/v1/codes/revoke", `{"keyspace":"vouchers"}`).wantProblem(400, "invalid_request", "either")
		send(t, s, "POST", "/v1/codes/revoke", `{"keyspace":"vouchers","take":"one"}`).wantProblem(404, "take_not_found")
		for _, query := range []string{"format=xml", "format=csv&limit=5", "cursor=!", "limit=0"} {
			send(t, s, "GET", "/v1/keyspaces/vouchers/redemptions?"+query, "").wantProblem(400, "invalid_request")
		}
		wantUnasked(t, node.testNode)
	})
}

// Clients take a refusal with an index as proof that their earlier attempts had no effect.
func TestTheRefusalOfAnUnconfirmedRedemptionIsNotFinal(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newTill(t)
		for err, index := range map[error]string{fsm.ErrRedemptionsLost: "7", fsm.ErrRedemptionUnconfirmed: ""} {
			node.outcome = &cluster.Outcome{Err: err, Index: 7}
			node.about("redeem", node.code, forAnOrder).wantProblem(409, "redemptions_lost").wantHeader("X-Kgs-Index", index)
		}
	})
}

func TestTypedCodesAreCleaned(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newTill(t)
		const maxTyped = 1024
		for typed, want := range map[string]string{
			` V-12\u00a034\n`:                      "V-1234",
			strings.Repeat("a", maxTyped-1) + "éa": strings.Repeat("a", maxTyped-1) + "?", // cut within a character
		} {
			node.about("verify", typed, "").wantStatus(200)
			if got := node.argsOf("VerifyCode")[1]; got != want {
				t.Errorf("%q reached the node as %q, want %q", typed, got, want)
			}
		}
	})
}

func TestGuessesAreLimitedForEachToken(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newTill(t)
		for range 5 {
			node.about("verify", "typo", "").wantStatus(200)
			node.about("verify", node.code, "").wantStatus(200)
			node.about("verify", node.notIssued, "").wantStatus(200)
			node.about("revoke", node.notIssued, "").wantProblem(404, "code_not_issued")
		}
		node.about("verify", node.code, "").wantProblem(429, "too_many_guesses")
		node.about("redeem", node.code, forAnOrder).wantProblem(429, "too_many_guesses")
		node.about("verify", node.code, "", "X-Api-Key: "+node.bob).wantStatus(200)
		time.Sleep(time.Second)
		node.about("redeem", node.code, forAnOrder).wantStatus(200)
	})
}

// A client that hangs up before each answer pays for its misses, and only for those.
func TestGuessesWithAnUnknownOutcome(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newTill(t)
		node.outcome = &cluster.Outcome{Err: fsm.ErrOutcomeUnknown}
		for range 10 {
			node.about("redeem", node.code, forAnOrder).wantProblem(504, "outcome_unknown")
			node.about("redeem", node.notIssued, forAnOrder).wantProblem(504, "outcome_unknown")
		}
		node.about("redeem", node.code, forAnOrder).wantProblem(429, "too_many_guesses")
	})
}
