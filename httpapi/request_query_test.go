package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// Routes under /v1 accept only the documented parameters, and consistency for each GET. Errors name the
// parameters. Ignoring an unknown one could change the meaning of a request.
func TestQueriesAreReadStrictly(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for _, r := range s.routes() {
			if !strings.HasPrefix(r.Path, "/v1/") {
				continue
			}
			var known []string
			methods := []string{r.Method}
			if r.Method == http.MethodGet {
				known, methods = []string{"consistency"}, []string{"GET", "HEAD"}
			}
			path := openAPIPath(r.Path)
			for _, p := range specificationFor(t).Paths.Value(path).GetOperation(r.Method).Parameters {
				if p.Value.In == "query" && p.Value.Name != "consistency" {
					known = append(known, p.Value.Name)
				}
			}
			path = strings.NewReplacer("{key}", "abcdef", "{name}", "default", "{id}", "n2").Replace(path)
			for _, method := range methods {
				send(t, s, method, path+"?limt=5", "").wantProblem(400, "invalid_request", append(known, `unknown parameter "limt"`)...)
			}
			for _, name := range known {
				if name != "floor" && name != "tag" { // these are lists
					send(t, s, r.Method, path+"?"+name+"=local&"+name+"=local", "").wantProblem(400, "invalid_request", name+" is given twice")
				}
			}
			send(t, s, r.Method, path+"?consistency=lokal", "").wantProblem(400, "invalid_request", "consistency")
			send(t, s, r.Method, path+"?consistency=%zz", "").wantProblem(400, "invalid_request", "%zz")
		}
		wantUnasked(t, node)
		send(t, s, "GET", "/v1/links?tag=", "").wantProblem(400, "invalid_request", "tag")
		for _, target := range []string{"/moved?limt=5&limt=%zz", "/rest/v3/short-urls/abcdef?limt=5", "/readyz?limt=5"} {
			if e := sendRequest(t, s, httptest.NewRequest("GET", target, nil)); e.Code == 400 {
				t.Errorf("%s: got %d %s, want the parameter ignored", target, e.Code, e.Body)
			}
		}
	})
}
