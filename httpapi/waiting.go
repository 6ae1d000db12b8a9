package httpapi

import (
	"fmt"
	"net/http"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// Waiting returns a handler that responds in place of a node that cannot start yet, for example because its disk is
// full. Pass the error that keeps the node from starting. The handler reports the node as live (/livez) but not ready
// (/readyz). It answers all other requests with that error, in the API's JSON format.
func Waiting(why error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		header := w.Header()
		header["Cache-Control"] = respond.NoStore
		respond.Harden(header)

		switch r.URL.Path {
		case "/livez":
			fmt.Fprint(w, "ok")
		case "/readyz":
			w.WriteHeader(http.StatusServiceUnavailable)
			fmt.Fprintf(w, "[-]start %v\nnot ready", why)
		default:
			p := problem.From(why)
			header["Content-Type"] = respond.TypeProblem
			header["Retry-After"] = respond.RetryAfter
			w.WriteHeader(p.Kind.Status)
			strictjson.Encode(w, p.Body())
		}
	})
}
