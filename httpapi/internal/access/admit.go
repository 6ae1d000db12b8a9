package access

import (
	"context"
	"net/http"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/problem"
)

// Admit refuses a request that the client may not send, or not now. least is the lowest role that
// may send it, and limited says whether the rate limit applies.
func (a *Checker) Admit(ctx context.Context, c echo.Context, least pb.Role, limited bool) (err error) {
	valid := false
	if least != pb.Role_NO_ROLE {
		needed, fault := a.needsToken(ctx, c)
		switch {
		case fault != nil:
			err = fault
		case needed:
			valid, err = a.authorize(ctx, c, least)
		case a.site.IsCrossOrigin(c.Request()):
			return errCrossOrigin
		}
	}
	if a.requestLimits != nil && limited {
		if refusal := a.limitRequest(c.Request(), valid); refusal != nil {
			return refusal
		}
	}
	return err
}

// errCrossOrigin refuses a change that a browser sends on behalf of another site's page. Browsers send
// requests that an HTML form could make without a CORS preflight. A token proves that the user wants the
// change, so this error is only for servers without authentication.
var errCrossOrigin = problem.CrossOrigin.Errorf("a web page of another origin sent this request; to allow that, start the nodes with --auth on and --cors-origins. If the page belongs to kgs itself, set --base-url to the address that the browser shows")

// requestBurst is how long a client takes to earn a full burst of requests.
const requestBurst = 2 * time.Second

// limitRequest charges a request to its client, and refuses it if the client's budget is spent. valid says
// whether the request's token is valid; only then is the token charged. So clients that guess tokens, or send the
// id of someone else's token, spend the budget of their own address. Authentication therefore comes first.
func (a *Checker) limitRequest(r *http.Request, valid bool) error {
	ok, wait := a.requestLimits.Take(a.identify(r, valid), time.Now())
	if ok {
		return nil
	}
	a.metrics.LimitedRequests.Inc()
	return problem.RateLimited(wait, "this client may send %v requests per second to this node", a.requestLimits.PerSecond())
}

// identify returns the client of a request: its token if that is valid, otherwise its address.
func (a *Checker) identify(r *http.Request, valid bool) (client limits.Client) {
	if !valid {
		return limits.ClientAt(a.site.ClientAddress(r))
	}
	client.Token, _, _ = fsm.ParseToken(Token(r.Header))
	return client
}

// Client returns the client of an admitted request, for limits.
func (a *Checker) Client(c echo.Context) limits.Client { return a.identify(c.Request(), Guarded(c)) }
