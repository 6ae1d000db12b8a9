package httpapi

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
)

// operation is an operation of the document, with the request from its examples.
type operation struct {
	*openapi3.Operation
	method, path, target, body, contentType string
}

func operations(t *testing.T) (all []operation) {
	t.Helper()
	for path, item := range specificationFor(t).Paths.Map() {
		for method, op := range item.Operations() {
			o := operation{Operation: op, method: method, path: path, target: path}
			for _, p := range op.Parameters {
				if p.Value.In == "path" {
					o.target = strings.ReplaceAll(o.target, "{"+p.Value.Name+"}", fmt.Sprint(p.Value.Example))
				} else if p.Value.In == "query" && p.Value.Required {
					o.target += fmt.Sprintf("?%s=%v", p.Value.Name, p.Value.Example)
				}
			}
			if op.RequestBody != nil {
				o.contentType = slices.Sorted(maps.Keys(op.RequestBody.Value.Content))[0]
				switch example := op.RequestBody.Value.Content[o.contentType].Example.(type) {
				case nil:
					o.body = "bytes"
				case string:
					o.body = example
				default:
					data, _ := json.Marshal(example)
					o.body = string(data)
					if o.contentType == request.FormType {
						o.body = "password=sesame"
					}
					if parts, ok := example.(map[string]any); ok && o.contentType == "multipart/form-data" {
						options, _ := json.Marshal(parts["options"])
						o.body, o.contentType = form("options", string(options), "file", parts["file"].(string)), formType
					}
				}
			}
			all = append(all, o)
		}
	}
	slices.SortFunc(all, func(a, b operation) int { return strings.Compare(a.path+a.method, b.path+b.method) })
	return all
}

// codes returns the problem codes that the document lists for an operation.
func (o operation) codes() map[string]bool {
	codes := map[string]bool{}
	for _, code := range o.Extensions["x-codes"].([]any) {
		codes[code.(string)] = true
	}
	return codes
}

// exchanger sends requests to test servers and checks each exchange against the document.
type exchanger struct {
	t    *testing.T
	seen map[string]map[string]bool // per operation: the codes seen, and "2xx" for a status below 400

	// Building a server takes longer than an exchange, so each operation has one without limits.
	servers map[string]*Server
	service *fakenode.WithDomains // of all servers; it has the node of the latest exchange
}

func newExchanger(t *testing.T) exchanger {
	return exchanger{t, map[string]map[string]bool{}, map[string]*Server{}, &fakenode.WithDomains{}}
}

func (x exchanger) send(o operation, node *fakenode.Node, headers ...string) exchange {
	x.t.Helper()
	if x.servers[o.OperationID] == nil {
		x.servers[o.OperationID] = x.server(o, node, 0, MaxRate)
	} else {
		x.use(o, node)
	}
	return x.sendTo(x.servers[o.OperationID], o, headers...)
}

// use makes a node answer the following requests.
func (x exchanger) use(o operation, node *fakenode.Node) {
	if strings.Contains(o.path, "{key}") {
		node.Stored["go-doc"] = &pb.Link{Url: "https://go.dev/", Redirect: 307}
		node.Stored["locked"] = &pb.Link{Url: "https://go.dev/", PasswordHash: "unknown"}
		node.Stored["once"] = &pb.Link{Url: "https://go.dev/", MaxVisits: 1}
	}
	node.Replace(5) // earlier changes can no longer be watched
	node.Name, node.Roles = "n1", map[string]pb.Role{"r": pb.Role_READ, "a": pb.Role_ADMIN}
	x.service.Node = node
}

func (x exchanger) server(o operation, node *fakenode.Node, rate, guesses float64) *Server {
	x.t.Helper()
	x.use(o, node)
	s := serverWith(x.t, Config{
		Service:      x.service,
		Auth:         true,
		RateLimit:    rate,
		MissLimit:    rate,
		GuessLimit:   guesses,
		Certificates: &failingCertificates{},
	})
	endLongRequests(s, o.path)
	return s
}

func (x exchanger) sendTo(s *Server, o operation, headers ...string) exchange {
	x.t.Helper()
	r := httptest.NewRequest(o.method, o.target, strings.NewReader(o.body))
	if o.body == slowBody {
		r.Body = io.NopCloser(iotest.ErrReader(os.ErrDeadlineExceeded))
	}
	r.Header.Set("X-Api-Key", "a")
	if o.contentType != "" {
		r.Header.Set("Content-Type", o.contentType)
	}
	e := sendRequest(x.t, s, r, headers...)
	spec := specificationFor(x.t)
	spec.report(x.t, r, e.ResponseRecorder, spec.faults(r, o.body, e.ResponseRecorder, true))
	code := "2xx"
	if e.Code >= 400 {
		var p problem.Body
		json.Unmarshal(e.Body.Bytes(), &p)
		code = p.Code
	}
	if x.seen[o.OperationID] == nil {
		x.seen[o.OperationID] = map[string]bool{}
	}
	x.seen[o.OperationID][code] = true
	return e
}

const slowBody = "slow" // stands for a body that arrives too slowly

// badInput are requests that the examples do not cover, with the expected codes. target and body replace
// those of the operation unless they are empty.
var badInput = []struct{ operation, code, target, body, header string }{
	{"takeKeys", "invalid_request", "", `{"count":0}`, ""},
	{"takeKeys", "not_acceptable", "", `{"count":10001,"keyspace":"picky"}`, "Accept: text/plain"},
	{"returnKeys", "invalid_receipt", "", `{"receipt":"!","keys":["abcdef"]}`, ""},
	{"inspectKey", "not_in_keyspace", "/v1/keys/.ab", "", ""},
	{"inspectKey", "invalid_request", "/v1/keys/abcdef?consistency=x", "", ""},
	{"createLink", "invalid_request", "", `{"url":"https://a.example/","nope":1}`, ""},
	{"createLink", "invalid_url", "", `{"url":"ftp://a.example/"}`, ""},
	{"createLink", "invalid_alias", "", `{"url":"https://a.example/","alias":"docs"}`, ""},
	{"createLink", "not_in_keyspace", "", `{"url":"https://a.example/","key":".ab"}`, ""},
	{"createLinks", "body_too_large", "", strings.Repeat("\n", maxLines) + "{}", ""},
	{"readImport", "body_too_large", "", form("options", strings.Repeat(" ", 16<<20+1)), ""},
	{"readRejects", "body_too_large", "", form("options", strings.Repeat(" ", 16<<20+1)), ""},
	{"listLinks", "invalid_request", "/v1/links?limit=0", "", ""},
	{"retargetLinks", "invalid_url", "", `{"from":"/","to":"/"}`, ""},
	{"getLink", "link_not_found", "/v1/links/nope", "", ""},
	{"updateLink", "invalid_request", "", `{}`, ""},
	{"updateLink", "invalid_url", "", `{"url":"/"}`, ""},
	{"updateLink", "link_not_found", "/v1/links/nope", "", ""},
	{"deleteLink", "link_not_found", "/v1/links/nope", "", ""},
	{"linkStats", "link_not_found", "/v1/links/nope/stats", "", ""},
	{"createKeyspace", "invalid_keyspace", "", `{"name":"v","alphabet":"aa","length":7}`, ""},
	{"addDomain", "invalid_url", "", `{"name":"a.example","root_url":"/"}`, ""},
	{"updateDomain", "invalid_url", "", `{"root_url":"/"}`, ""},
	{"retryCertificate", "not_supported", "/v1/domains/default/certificate/retry", "", ""},
	{"shlinkDomainRedirects", "invalid_url", "", `{"domain":"DEFAULT","baseUrlRedirect":"/"}`, ""},
	{"getKeyspace", "keyspace_not_found", "/v1/keyspaces/nope", "", ""},
	{"unusedKeys", "invalid_request", "/v1/keyspaces/default/unused?cursor=!", "", ""},
	{"watchLinks", "invalid_request", "/v1/watch?after=soon", "", ""},
	{"watchLinks", "watch_gone", "/v1/watch", "", "Last-Event-ID: 4-1"},
	{"joinNode", "invalid_request", "", `{"id":"n4"}`, ""},
	{"removeNode", "node_not_found", "/v1/cluster/nodes/a%20b", "", ""},
	{"removeNode", "invalid_request", "/v1/cluster/nodes/n4?force=1", "", ""},
	{"transferLeader", "node_not_found", "", `{"to":"a b"}`, ""},
	{"restoreSnapshot", "invalid_request", "/v1/cluster/snapshot?floor=0", "", ""},
	{"getRestore", "restore_not_found", "/v1/cluster/restores/nope", "", ""},
	{"cancelRestore", "restore_not_found", "/v1/cluster/restores/nope", "", ""},
	{"createToken", "invalid_request", "", `{"role":"root"}`, ""},
	{"createToken", "idempotency_unsupported", "", "", "Idempotency-Key: k"},
	{"createWebhook", "invalid_url", "", `{}`, ""},
	{"updateWebhook", "invalid_url", "", `{"url":"/"}`, ""},
	{"shlinkList", "invalid_request", "/rest/v3/short-urls?page=0", "", ""},
	{"shlinkList", "not_supported", "/rest/v3/short-urls?page=1001", "", ""},
	{"shlinkCreate", "invalid_url", "", `{"longUrl":"/"}`, ""},
	{"shlinkCreate", "invalid_alias", "", `{"longUrl":"https://a.example/","customSlug":"rest"}`, ""},
	{"shlinkGet", "link_not_found", "/rest/v3/short-urls/nope", "", ""},
	{"shlinkUpdate", "link_not_found", "/rest/v3/short-urls/nope", "", ""},
	{"shlinkUpdate", "invalid_url", "", `{"longUrl":""}`, ""},
	{"shlinkDelete", "link_not_found", "/rest/v3/short-urls/nope", "", ""},
	{"shlinkRules", "link_not_found", "/rest/v3/short-urls/nope/redirect-rules", "", ""},
	{"shlinkTags", "not_supported", "/rest/v3/tags?page=2", "", ""},
	{"redirect", "link_not_found", "/nope", "", ""},
	{"redirect", "prefetch_refused", "/once", "", "Sec-Purpose: prefetch"},
	{"redirect", "password_required", "/locked", "", ""},
	{"peek", "password_required", "/locked", "", ""},
	{"redirectPost", "password_required", "/locked", "", ""},
	{"redirectPut", "password_required", "/locked", "", ""},
	{"redirectPatch", "password_required", "/locked", "", ""},
	{"redirectDelete", "password_required", "/locked", "", ""},
	{"preview", "password_required", "/locked+", "", ""},
	{"unlock", "password_required", "/locked/unlock", "password=", ""},
	{"unlock", "wrong_password", "/locked/unlock", "", ""},
	{"backToLink", "not_found", "/.a/unlock", "", ""},
	{"shlinkSetRules", "invalid_url", "", `{"redirectRules":[{"longUrl":"/"}]}`, ""},
	{"peek", "link_not_found", "/nope", "", ""},
	{"redirectPost", "link_not_found", "/nope", "", ""},
	{"redirectPost", "method_not_allowed", "/go-doc+", "", ""},
	{"redirectPut", "link_not_found", "/nope", "", ""},
	{"redirectPut", "method_not_allowed", "/go-doc+", "", ""},
	{"redirectPatch", "link_not_found", "/nope", "", ""},
	{"redirectPatch", "method_not_allowed", "/go-doc+", "", ""},
	{"redirectDelete", "link_not_found", "/nope", "", ""},
	{"redirectDelete", "method_not_allowed", "/go-doc+", "", ""},
	{"preview", "link_not_found", "/nope+", "", ""},
	{"preview", "not_acceptable", "", "", "Accept: application/json"},
	{"qr", "link_not_found", "/nope/qr", "", ""},
	{"qr", "invalid_request", "/go-doc/qr?size=9", "", ""},
	{"uiFile", "not_found", "/ui/nope", "", ""},
	{"shlinkRenameTag", "not_found", "", `{"oldName":"nope","newName":"new"}`, ""},
}

// Sends the examples of each operation and invalid requests. Requests and responses must match the document:
// status, headers, members and code.
func TestOpenAPIIsWhatTheServerDoes(t *testing.T) {
	t.Skip("has yet to move from the fake node to a real one")
	if testing.Short() {
		t.Skip("long, and has nothing to race with")
	}
	x := newExchanger(t)
	all, tooLarge := operations(t), strings.Repeat(" ", maxReturnBody+1)
	// These need a provider or a session, see signin_test.go.
	all = slices.DeleteFunc(all, func(o operation) bool {
		return o.OperationID == "startSignIn" || strings.HasPrefix(o.path, "/v1/sessions")
	})
	for _, o := range all {
		e := x.send(o, stockedFake(noFault), "Accept: text/html,*/*")
		if works := o.Responses.Status(200) != nil || !o.codes()["not_supported"]; works == (e.Code >= 400) {
			t.Errorf("%s: the example is answered %d: %s", o.OperationID, e.Code, e.Body)
		}
		x.send(o, func() *fakenode.Node {
			n := stockedFake(noFault)
			n.Endless = true
			return n
		}())
		if etag := e.Header().Get("ETag"); etag != "" {
			x.send(o, stockedFake(noFault), "If-None-Match: "+etag).wantStatus(304)
		}
		x.send(o, stockedFake(noFault), "X-Kgs-Timeout: soon")
		if o.Operation.Parameters.GetByInAndName("header", "Idempotency-Key") != nil {
			node := stockedFake(noFault)
			s := x.server(o, node, 0, MaxRate)
			x.sendTo(s, o, "Idempotency-Key: k")
			x.sendTo(s, o, "Idempotency-Key: k")
			x.send(o, stockedFake(noFault), "Idempotency-Key: \x01")
		}
		if o.codes()["body_too_slow"] {
			slow := o
			slow.body = slowBody
			x.send(slow, stockedFake(noFault)).wantStatus(408)
		}
		if o.codes()["unsupported_media_type"] {
			x.send(o, stockedFake(noFault), "Content-Type: text/csv")
			large := o
			large.body = tooLarge
			x.send(large, stockedFake(noFault))
		}
		if len(*o.Security) > 0 {
			x.send(o, stockedFake(noFault), "X-Api-Key: nobody's").wantStatus(401)
			x.send(o, stockedFake(noFault), "X-Api-Key: r")
		}
		if o.codes()["wrong_domain"] {
			other, node := o, stockedFake(noFault)
			if node.Domain = "own.example"; o.Parameters.GetByInAndName("query", "domain") != nil {
				other.target += "?domain=default"
			} else if o.path == "/v1/keys" {
				other.body = `{"label":"codes"}`
			}
			x.send(other, node).wantStatus(403)
		}
		if o.codes()["wrong_keyspace"] {
			other, node := o, stockedFake(noFault)
			if node.TokenSpace = "own"; o.path == "/v1/keys" {
				other.body = `{"keyspace":"default"}`
			} else if o.path == "/v1/keys/{key}" {
				other.target += "?keyspace=default"
			}
			x.send(other, node).wantProblem(403, "wrong_keyspace")
		}
		if o.codes()["forbidden"] && strings.HasPrefix(o.path, "/v1/keys") {
			node := stockedFake(noFault)
			node.Checkout = true
			x.send(o, node).wantProblem(403, "forbidden")
		}
		if o.codes()["too_many_guesses"] {
			guess, s := o, x.server(o, stockedFake(noFault), 0, MinRate)
			guess.body = strings.Replace(o.body, "V-7QK2M9XD4TC", fakenode.NotIssued, 1)
			x.sendTo(s, guess)
			x.sendTo(s, o).wantProblem(429, "too_many_guesses")
		}
		if o.codes()["cross_origin"] {
			x.sendTo(serverWith(t, Config{Service: &fakenode.Node{Name: "n1"}}), o, "Sec-Fetch-Site: cross-site").wantStatus(403)
		}
		limited := o
		if strings.HasPrefix(o.path, "/{key}") {
			limited.target = strings.Replace(o.target, "go-doc", "nope", 1)
		}
		s := x.server(o, stockedFake(noFault), MinRate, MinRate)
		for range 2 {
			x.sendTo(s, limited)
		}
		tried := map[string]bool{}
		for _, row := range nodeErrors {
			code := row.code
			form := fmt.Sprintf("%s %T", code, row.err)
			if tried[form] { // another error with the same response
				continue
			}
			tried[form] = true
			if code == "timeout" && !o.codes()["timeout"] {
				code = "outcome_unknown" // for a change
			}
			if o.codes()[code] {
				node, unknowing := stockedFake(noFault), stockedFake(noFault)
				node.Err, unknowing.AuthErr = row.err, row.err
				x.send(o, node)
				x.send(o, unknowing)
			}
		}
	}
	for _, row := range badInput {
		at := slices.IndexFunc(all, func(o operation) bool { return o.OperationID == row.operation })
		if at < 0 {
			t.Errorf("no operation %s", row.operation)
			continue
		}
		o := all[at]
		if row.target != "" {
			o.target = row.target
		}
		if row.body != "" {
			o.body = row.body
		}
		if e := x.send(o, stockedFake(noFault), row.header); !strings.Contains(e.Body.String(), `"code":"`+row.code+`"`) {
			t.Errorf("%s %s: want %s, got %s", o.method, o.target, row.code, e.Body)
		}
	}
	for _, o := range all {
		for code := range o.codes() {
			if !x.seen[o.OperationID][code] {
				t.Errorf("openapi.yaml: %s is said to answer %s, which nothing here makes it do: add a bad input", o.OperationID, code)
			}
		}
	}
}

// If a link expired more than fsm.ExpiredKept ago, only its key is left. Every lookup can return this error.
func TestOpenAPIHasLinksThatExpiredLongAgo(t *testing.T) {
	x := newExchanger(t)
	looks := 0
	for _, o := range operations(t) {
		if o.method == http.MethodGet && o.codes()["link_not_found"] {
			looks++
			node := stockedFake(noFault)
			node.Err = fsm.ErrLinkExpired
			x.send(o, node)
		}
	}
	if looks < 7 {
		t.Errorf("%d operations look at a link, want at least 7", looks)
	}
}
