package httpapi

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/test/support/check"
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
					o.body = exampleBackup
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

// exchanger sends the requests of one operation to a node, and checks each exchange against the document.
type exchanger struct {
	*stockedNode
	t       *testing.T
	s       *Server         // without limits
	seen    map[string]bool // the codes of the responses, and "2xx" for a status below 400
	authErr error           // if set, no token can be checked
}

func newExchanger(t *testing.T, o operation) *exchanger {
	x := &exchanger{stockedNode: newStockedNode(t), t: t, seen: map[string]bool{}}
	x.s = x.serverFor(o, 0, MaxRate)
	return x
}

func (x *exchanger) Authenticate(ctx context.Context, token string) (fsm.Bearer, error) {
	if x.authErr != nil {
		return fsm.Bearer{}, x.authErr
	}
	return x.Node.Authenticate(ctx, token)
}

func (x *exchanger) AuthenticateChange(ctx context.Context, token string) (fsm.Bearer, error) {
	if x.authErr != nil {
		return fsm.Bearer{}, x.authErr
	}
	return x.Node.AuthenticateChange(ctx, token)
}

func (x *exchanger) serverFor(o operation, rate, guesses float64) *Server {
	x.t.Helper()
	s := x.server(x.t, Config{
		Service:      x,
		Auth:         true,
		BaseURL:      base,
		RateLimit:    rate,
		MissLimit:    rate,
		GuessLimit:   guesses,
		Certificates: &failingCertificates{},
	})
	endLongRequests(s, o.path)
	return s
}

func (x *exchanger) send(o operation, headers ...string) exchange {
	x.t.Helper()
	return x.sendTo(x.s, o, headers...)
}

// sendAs sends a request with a new token.
func (x *exchanger) sendAs(terms *pb.CreateToken, o operation) exchange {
	x.t.Helper()
	token, _ := x.addToken(terms)
	return x.send(o, "X-Api-Key: "+token)
}

func (x *exchanger) sendTo(s *Server, o operation, headers ...string) exchange {
	x.t.Helper()
	o.target = x.fill(o.target)
	if len(o.body) <= maxReturnBody { // tooLargeBody has nothing to fill in, and is slow to search
		o.body = x.fill(o.body)
	}
	r := httptest.NewRequest(o.method, o.target, strings.NewReader(o.body))
	if o.body == slowBody {
		r.Body = io.NopCloser(iotest.ErrReader(os.ErrDeadlineExceeded))
	}
	r.Header.Set("X-Api-Key", x.ann)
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
	x.seen[code] = true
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
	{"previewDomainDeletion", "domain_not_found", "/v1/domains/nope.example/deletion", "", ""},
	{"previewDomainDeletion", "domain_in_use", "/v1/domains/default/deletion", "", ""},
	{"retryCertificate", "not_supported", "/v1/domains/default/certificate/retry", "", ""},
	{"shlinkDomainRedirects", "invalid_url", "", `{"domain":"DEFAULT","baseUrlRedirect":"/"}`, ""},
	{"getKeyspace", "keyspace_not_found", "/v1/keyspaces/nope", "", ""},
	{"unusedKeys", "invalid_request", "/v1/keyspaces/default/unused?cursor=!", "", ""},
	{"watchLinks", "invalid_request", "/v1/watch?after=soon", "", ""},
	{"watchLinks", "watch_gone", "/v1/watch", "", "Last-Event-ID: 999999-1"},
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
	{"shlinkTagStats", "not_supported", "/rest/v3/tags/stats?page=2", "", ""},
	{"askCertificate", "domain_not_found", "/v1/tls/ask?domain=nope.example", "", ""},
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
	if testing.Short() {
		t.Skip("long, and has nothing to race with")
	}
	t.Parallel()

	all := operations(t)
	for _, row := range badInput {
		if !slices.ContainsFunc(all, func(o operation) bool { return o.OperationID == row.operation }) {
			t.Errorf("no operation %s", row.operation)
		}
	}

	for _, o := range all {
		// These need a provider or a session, see signin_test.go.
		if o.OperationID == "startSignIn" || strings.HasPrefix(o.path, "/v1/sessions") {
			continue
		}
		t.Run(o.OperationID, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				// The refusals come first, because they leave the node as the example needs it.
				o := o.fitted()
				x := newExchanger(t, o)
				x.tryBadInput(o)
				x.tryNodeErrors(o)
				x.tryExample(o)
				x.tryBadForms(o)
				x.tryWeakTokens(o)
				x.tryLimits(o)

				for code := range o.codes() {
					if !x.seen[code] {
						t.Errorf("openapi.yaml: %s is said to answer %s, which nothing here makes it do: add a bad input", o.OperationID, code)
					}
				}
			})
		})
	}
}

// fitted returns the operation with an example that a stockedNode accepts. The examples tell one story, so some
// create what others read or delete.
func (o operation) fitted() operation {
	switch o.OperationID {
	case "addDomain", "createKeyspace", "createLink":
		o.body = strings.NewReplacer("go.example.com", "new.example", "vouchers", "new", "V-", "N-", "go-doc", "new").Replace(o.body)
	case "deleteLink":
		o.target = strings.Replace(o.target, "go-home", "go-doc", 1)
	}
	return o
}

func (x *exchanger) tryBadInput(o operation) {
	for _, row := range badInput {
		if row.operation == o.OperationID {
			bad := o
			bad.target = cmp.Or(row.target, o.target)
			bad.body = cmp.Or(row.body, o.body)
			x.send(bad, row.header).wantText(`"code":"` + row.code + `"`)
		}
	}
}

// tryNodeErrors makes the node fail with each error whose code the operation lists.
func (x *exchanger) tryNodeErrors(o operation) {
	// The node is asked only about a name that the server does not know.
	o.target = strings.Replace(o.target, "?domain=go.example.com", "?domain=nope.example", 1)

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
			x.err = row.err
			x.send(o)
			x.authErr = row.err
			x.send(o)
			x.err, x.authErr = nil, nil
		}
	}
}

func (x *exchanger) tryExample(o operation) {
	headers := []string{"Accept: text/html,*/*"}
	hasKey := o.Parameters.GetByInAndName("header", "Idempotency-Key") != nil
	if hasKey && !o.codes()["idempotency_unsupported"] {
		headers = append(headers, "Idempotency-Key: k")
	}

	e := x.send(o, headers...)
	works := o.Responses.Status(200) != nil || !o.codes()["not_supported"]
	if o.OperationID == "initCluster" { // needs a new cluster, see init_test.go
		works = false
	}
	if works == (e.Code >= 400) {
		x.t.Errorf("the example is answered %d: %s", e.Code, e.Body)
	}
	if etag := e.Header().Get("ETag"); etag != "" {
		x.send(o, "If-None-Match: "+etag).wantStatus(304)
	}
	if hasKey {
		x.send(o, headers...)
		x.send(o, "Idempotency-Key: \x01")
	}
}

// tryBadForms sends the example with invalid headers and bodies.
func (x *exchanger) tryBadForms(o operation) {
	x.send(o, "X-Kgs-Timeout: soon")
	if o.codes()["body_too_slow"] {
		slow := o
		slow.body = slowBody
		x.send(slow).wantStatus(408)
	}
	if o.codes()["unsupported_media_type"] {
		x.send(o, "Content-Type: text/csv")
		large := o
		large.body = tooLargeBody()
		x.send(large)
	}
	if o.codes()["cross_origin"] {
		x.sendTo(x.server(x.t, Config{}), o, "Sec-Fetch-Site: cross-site").wantStatus(403)
	}
}

var tooLargeBody = sync.OnceValue(func() string { return strings.Repeat(" ", maxReturnBody+1) })

// tryWeakTokens sends the example with tokens that may not allow it.
func (x *exchanger) tryWeakTokens(o operation) {
	if len(*o.Security) > 0 {
		x.send(o, "X-Api-Key: nobody's").wantStatus(401)
		x.sendAs(&pb.CreateToken{Role: pb.Role_READ}, o)
	}

	if o.codes()["wrong_domain"] {
		other := o
		if o.Parameters.GetByInAndName("query", "domain") != nil {
			separator := "?"
			if strings.Contains(o.target, "?") {
				separator = "&"
			}
			other.target += separator + "domain=default"
		} else if o.path == "/v1/keys" {
			other.body = `{"label":"codes"}`
		}
		_, made := x.Node.PutDomain(x.t.Context(), &pb.PutDomain{Name: "own.example", Create: true}, nil)
		check.NoError(x.t, made.Err)
		x.sendAs(&pb.CreateToken{Role: pb.Role_EDITOR, Domain: "own.example"}, other).wantStatus(403)
	}

	if o.codes()["wrong_keyspace"] {
		other := o
		if o.path == "/v1/keys" {
			other.body = `{"keyspace":"default"}`
		} else if o.path == "/v1/keys/{key}" {
			other.target += "?keyspace=default"
		}
		x.sendAs(&pb.CreateToken{Role: pb.Role_KEYS, Keyspace: "picky"}, other).wantProblem(403, "wrong_keyspace")
	}

	if o.codes()["forbidden"] {
		x.sendAs(&pb.CreateToken{Role: pb.Role_MONITOR}, o).wantProblem(403, "forbidden")
	}
	if o.codes()["forbidden"] && strings.HasPrefix(o.path, "/v1/keys") {
		o.target = strings.Replace(o.target, "/keyspaces/default", "/keyspaces/vouchers", 1)
		x.sendAs(&pb.CreateToken{Role: pb.Role_KEYS, Keyspace: "vouchers", Checkout: true}, o).wantProblem(403, "forbidden")
	}
}

// tryLimits exceeds the rate limits.
func (x *exchanger) tryLimits(o operation) {
	if o.codes()["too_many_guesses"] {
		guess, s := o, x.serverFor(o, 0, MinRate)
		guess.body = strings.Replace(o.body, exampleCode, x.notIssued, 1)
		x.sendTo(s, guess)
		x.sendTo(s, guess).wantProblem(429, "too_many_guesses")
	}

	if strings.HasPrefix(o.path, "/{key}") {
		o.target = strings.Replace(o.target, "go-doc", "nope", 1)
	}
	s := x.serverFor(o, MinRate, MinRate)
	for range 2 {
		x.sendTo(s, o)
	}
}

// If a link expired more than fsm.ExpiredKept ago, only its key is left. Every lookup can return this error.
func TestOpenAPIHasLinksThatExpiredLongAgo(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		x := newExchanger(t, operation{})
		x.err = fsm.ErrLinkExpired
		looks := 0
		for _, o := range operations(t) {
			if o.method == http.MethodGet && o.codes()["link_not_found"] {
				looks++
				x.send(o)
			}
		}
		if looks < 7 {
			t.Errorf("%d operations look at a link, want at least 7", looks)
		}
	})
}
