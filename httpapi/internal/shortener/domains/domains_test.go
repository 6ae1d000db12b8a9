package domains

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/internal/apitest"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/site"
)

func TestInvalidDomains(t *testing.T) {
	node := &fakenode.Node{}
	api := apitest.New(t, node)
	h := &Handler{Node: apitest.Complete(node), Site: api.Site, Access: api.Access}
	api.Handle("POST /v1/domains", h.Create)
	api.Handle("PATCH /v1/domains/:name", h.Update)
	api.Handle("POST /v1/domains/:name/certificate/retry", h.RetryCertificate)

	for _, name := range []string{"kgs.example:8443", "Default"} {
		api.Send("POST", "/v1/domains", `{"name":"`+name+`"}`).WantProblem(409, "domain_exists", "default domain")
	}
	api.Send("POST", "/v1/domains", `{}`).WantProblem(400, "invalid_request", "host name")
	for field := range strings.FieldsSeq("root_url unknown_key_url unknown_path_url expired_url paused_url") {
		api.Send("POST", "/v1/domains", `{"name":"b.example","`+field+`":"https://B.example/x"}`).WantProblem(400, "invalid_url", field, "the domain itself")
		api.Send("PATCH", "/v1/domains/default", `{"`+field+`":"javascript:x"}`).WantProblem(400, "invalid_url", field)
	}
	for body, detail := range map[string]string{`{}`: "nothing to change", `{"root_url":null}`: `"" for none`, `{"name":"c.example"}`: "unknown field"} {
		api.Send("PATCH", "/v1/domains/b.example", body).WantProblem(400, "invalid_request", detail)
	}
	api.Send("PATCH", "/v1/domains/default", `{"try_lower_case":"yes"}`).WantProblem(400, "invalid_request", "true or false")
	api.Send("PATCH", "/v1/domains/default", `{"keyspace":null}`).WantProblem(400, "invalid_request", `"" for the default one`)
	api.Send("PATCH", "/v1/domains/default", `{"keyspace":"`+strings.Repeat("x", 65)+`"}`).WantProblem(404, "keyspace_not_found")
	api.Send("POST", "/v1/domains/go.example.com/certificate/retry", "").WantProblem(501, "not_supported", "--acme-email")
	api.WantUnasked()
}

// The fake's DomainSet is empty, like that of a node that lags.
func TestAskAllowsOnlyOwnNames(t *testing.T) {
	node := &fakenode.Node{}
	api := apitest.New(t, node)
	own, err := site.New(apitest.Complete(node), site.Config{BaseURL: "https://Bücher.example:8443/go", OwnHosts: []string{"n1.example"}})
	if err != nil {
		t.Fatal(err)
	}
	api.Handle("GET /v1/tls/ask", (&Handler{Site: own, Access: api.Access}).Ask)
	for name, status := range map[string]int{
		"xn--bcher-kva.example": 200, "go.example.com": 200, "GO.example.com.": 200,
		"a.go.example.com": 404, "n1.example": 404, "default": 404, "": 400, "127.0.0.1": 400, "localhost": 400,
	} {
		if e := api.Send("GET", "/v1/tls/ask?domain="+name, ""); e.Code != status {
			t.Errorf("%q: %d, want %d", name, e.Code, status)
		}
	}
}
