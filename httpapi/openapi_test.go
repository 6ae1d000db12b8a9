package httpapi

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"

	"github.com/kgs-cluster/kgs/httpapi/internal/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/httpapi/internal/problem"
)

// specification is the document as clients read it. In strict, objects allow no additional properties, so
// that undocumented members are errors.
type specification struct {
	specified, strict *openapi3.T

	valid sync.Map // of validResponse, because the validator compiles the schema anew each time
}

type validResponse struct {
	described *openapi3.Response
	text      string
}

var theSpecification = sync.OnceValues(func() (*specification, error) {
	s, err := New(Config{Service: &fakenode.Node{}, Version: "test"})
	if err != nil {
		return nil, err
	}
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequest("GET", "/openapi.json", nil))
	specified, err := openapi3.NewLoader().LoadFromData(w.Body.Bytes())
	if err != nil {
		return nil, err
	}
	var tree any
	if err := json.Unmarshal(w.Body.Bytes(), &tree); err != nil {
		return nil, err
	}
	closeObjects(tree)
	data, err := json.Marshal(tree)
	if err != nil {
		return nil, err
	}
	strict, err := openapi3.NewLoader().LoadFromData(data)
	return &specification{specified: specified, strict: strict}, err
})

// closeObjects forbids additional properties in schemas that list their properties. Schemas that refer to
// others are closed by those.
func closeObjects(tree any) {
	switch node := tree.(type) {
	case map[string]any:
		if _, ok := node["properties"].(map[string]any); ok && node["type"] == "object" && node["$ref"] == nil {
			node["additionalProperties"] = false
		}
		for _, child := range node {
			closeObjects(child)
		}
	case []any:
		for _, child := range node {
			closeObjects(child)
		}
	}
}

func specificationFor(t testing.TB) *specification {
	t.Helper()
	s, err := theSpecification()
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestOpenAPIIsValid(t *testing.T) {
	s := specificationFor(t)
	if !strings.HasPrefix(s.specified.OpenAPI, "3.1.") {
		t.Errorf("OpenAPI %s", s.specified.OpenAPI)
	}
	if err := s.specified.Validate(t.Context(), openapi3.EnableExamplesValidation()); err != nil {
		t.Error(err)
	}
	ids := map[string]bool{}
	for path, item := range s.specified.Paths.Map() {
		for method, op := range item.Operations() {
			if op.OperationID == "" || ids[op.OperationID] || op.Summary == "" || len(op.Tags) != 1 || s.specified.Tags.Get(op.Tags[0]) == nil {
				t.Errorf("%s %s: want an operationId of its own, a summary, and one of the tags", method, path)
			}
			ids[op.OperationID] = true
		}
	}
}

// Generators make a field with a default required, or send that value, and they allow no members in an object that
// names none.
func TestOpenAPISuitsGenerators(t *testing.T) {
	var inspect func(name string, s *openapi3.Schema)
	inspect = func(name string, s *openapi3.Schema) {
		if s.Default != nil {
			t.Errorf("%s has a default: state it in the description", name)
		}
		if s.Type.Is("object") && len(s.Properties) == 0 && s.AdditionalProperties.Has == nil && s.AdditionalProperties.Schema == nil {
			t.Errorf("%s needs properties or additionalProperties", name)
		}
		for field, inner := range s.Properties {
			inspect(name+"."+field, inner.Value)
		}
		if s.Items != nil {
			inspect(name+"[]", s.Items.Value)
		}
	}
	for name, schema := range specificationFor(t).specified.Components.Schemas {
		inspect(name, schema.Value)
	}
}

// openAPIPath converts the path of a route to OpenAPI syntax, such as /v1/keys/{key}.
func openAPIPath(path string) string {
	return regexp.MustCompile(`:(\w+)`).ReplaceAllString(path, "{$1}")
}

func TestOpenAPIHasEveryRoute(t *testing.T) {
	missing := map[string]bool{} // missing from the table
	for path, item := range specificationFor(t).specified.Paths.Map() {
		for method := range item.Operations() {
			missing[method+" "+path] = true
		}
	}
	delete(missing, "HEAD /{key}") // served by GET /:key
	delete(missing, "GET /{key}+")
	s := newServer(t, &fakenode.Node{})
	for _, r := range s.routes() {
		name := r.Method + " " + openAPIPath(r.Path)
		if !missing[name] {
			t.Errorf("openapi.yaml lacks %s", name)
			continue
		}
		delete(missing, name)
		op := specificationFor(t).specified.Paths.Value(openAPIPath(r.Path)).GetOperation(r.Method)
		role, secured := "public", 0
		if !r.IsPublic() {
			role, secured = access.RoleName(r.Role), 2
		}
		if op.Extensions["x-role"] != role || len(*op.Security) != secured || secured > 0 && (*op.Security)[0]["bearer"][0] != role {
			t.Errorf("%s needs the role %s; the document says %v, %v", name, role, op.Extensions["x-role"], *op.Security)
		}
		for _, param := range regexp.MustCompile(`:(\w+)`).FindAllStringSubmatch(r.Path, -1) {
			if op.Parameters.GetByInAndName("path", param[1]) == nil {
				t.Errorf("%s: the parameter %s is not described", name, param[1])
			}
		}
	}
	for name := range missing {
		t.Errorf("openapi.yaml has %s, which is no route", name)
	}
}

func TestOpenAPIHasEveryCode(t *testing.T) {
	source, err := parser.ParseFile(token.NewFileSet(), "internal/problem/kinds.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	declared := 0
	ast.Inspect(source, func(n ast.Node) bool {
		if spec, ok := n.(*ast.ValueSpec); ok && spec.Names[0].Name != "Kinds" {
			declared++
		}
		return true
	})
	if declared != len(problem.Kinds) {
		t.Errorf("kinds.go declares %d kinds, %d are known: make each with newKind", declared, len(problem.Kinds))
	}
	described, answered := map[any]bool{}, map[any]bool{}
	for _, code := range specificationFor(t).specified.Components.Schemas["Problem"].Value.Properties["code"].Value.Enum {
		described[code] = true
	}
	for _, item := range specificationFor(t).specified.Paths.Map() {
		for _, op := range item.Operations() {
			for _, code := range op.Extensions["x-codes"].([]any) {
				answered[code] = true
			}
		}
	}
	for _, k := range problem.Kinds {
		if !described[k.Code] {
			t.Errorf("the schema Problem lacks the code %s", k.Code)
		}
		if !answered[k.Code] && k != problem.MethodNotAllowed {
			t.Errorf("no operation has %s: add it to the x-codes of those that answer it", k.Code)
		}
		delete(answered, k.Code)
	}
	if len(answered) > 0 {
		t.Errorf("openapi.yaml has codes that nothing answers: %v", answered)
	}
}

// The Go types of responses have the same members as the document.
func TestOpenAPISchemasAreTheTypes(t *testing.T) {
	for name, goType := range map[string]string{
		"Problem": "problem.Body", "Link": "linkjson.Link", "Rule": "linkjson.ruleJSON",
		"Replay": "links.replayJSON", "LinkPage": "links.linkPage", "BulkStep": "links.BulkResult",
		"ImportColumn": "imports.columnJSON", "ImportField": "imports.fieldJSON", "ImportRow": "imports.rowJSON",
		"KeyState": "keys.keyJSON", "Lease": "keys.leaseJSON", "Row": "keys.rowJSON", "RowPage": "keys.rowPage",
		"Keyspace": "client.Keyspace", "Keyspaces": "keys.SpacesJSON",
		"VisitReport": "client.VisitReport", "PeriodVisits": "client.PeriodVisits", "VisitTotals": "client.VisitTotals",
		"VisitDetails": "client.VisitDetails", "VisitedLinks": "client.VisitedLinks", "VisitedLink": "client.VisitedLink",
		"Stats": "stats.statsJSON", "Day": "client.DayVisits", "Name": "client.NamedVisits",
		"Status": "members.statusJSON", "Digest": "client.Digest", "Node": "client.Node",
		"RestoreJob": "backups.restoreJobJSON", "RestoreNode": "client.RestoreNode",
		"Restored": "backups.restoredJSON", "Backup": "backups.backupJSON", "RestoredKeyspace": "client.RestoredKeyspace",
		"Webhook": "webhooks.webhookJSON", "WebhookTest": "webhooks.webhookTestJSON", "WebhookEvent": "webhooks.webhookEventJSON",
		"CodeState": "codes.stateJSON", "CodeUse": "codes.useJSON", "Redemption": "codes.redemptionJSON", "Take": "codes.takeJSON",
		"Label": "client.Label", "CodeCounts": "client.CodeCounts",
		"Token": "tokens.tokenJSON", "LinkDomain": "domains.domainJSON", "Certificate": "domains.certificateJSON",
		"ShortUrl": "shlink.shortURLJSON", "ShortUrlMeta": "shlink.shortURLMetaJSON", "VisitsSummary": "shlink.visitsSummaryJSON",
		"Pagination": "shlink.paginationJSON", "TagStats": "shlink.tagStatsJSON", "RedirectRules": "shlink.redirectRulesJSON",
		"Domain": "shlink.domainJSON", "NotFoundRedirects": "shlink.redirectsJSON",
	} {
		schema := specificationFor(t).specified.Components.Schemas[name].Value
		var members, required []string
		for _, field := range declaredType(t, goType).(*ast.StructType).Fields.List {
			member, options := jsonTag(field)
			members = append(members, member)
			if !strings.Contains(options, "omitempty") {
				required = append(required, member)
			}
		}
		wantSame(t, "schema "+name, "has", slices.Collect(maps.Keys(schema.Properties)), members)
		wantSame(t, "schema "+name, "requires", schema.Required, required)
	}
}

// decodedMembers returns the JSON members that each function names, as in strictjson.String("url", &url).
func decodedMembers(t *testing.T) map[string][]string {
	members := map[string][]string{}
	constructor := regexp.MustCompile(`^strictjson\.(String|Strings|Bool|Number|Time|Duration|Custom)$`)
	for _, file := range sourceFiles(t) {
		for _, decl := range file.Decls {
			function, ok := decl.(*ast.FuncDecl)
			if !ok {
				continue
			}
			name := file.Name.Name + "." + function.Name.Name
			for n := range ast.Preorder(function) {
				if call, ok := n.(*ast.CallExpr); ok && constructor.MatchString(types.ExprString(call.Fun)) {
					members[name] = append(members[name], strings.Trim(types.ExprString(call.Args[0]), `"`))
				}
			}
		}
	}
	return members
}

// The documented request members are those of the decoders.
func TestOpenAPIRequestsAreWhatIsDecoded(t *testing.T) {
	decoded := decodedMembers(t)
	unnamed := maps.Clone(decoded)
	for schema, functions := range map[string]string{
		"TakeKeys": "keys.decodeTake", "ReturnKeys": "keys.Return", "NewKeyspace": "keys.decodeKeyspace", "KeyspaceChanges": "keys.UpdateSpace",
		"NewLink": "linkjson.DecodeCreate linkjson.appendCommon", "LinkChanges": "linkjson.DecodeUpdate linkjson.appendCommon",
		"Rule": "linkjson.decodeRule", "LinkHistory": "linkjson.addHistory", "LineExtras": "links.readBatch", "ImportOptions": "imports.decodeOptions",
		"BulkDelete": "links.decodeBulk links.decode", "BulkUpdate": "links.BulkUpdate links.decodeBulk links.decode",
		"BulkRetarget": "links.Retarget links.decodeBulk links.decode", "SetRetention": "retention.Set",
		"TagRename": "links.RenameTag links.decode", "TagDelete": "links.DeleteTag links.decode",
		"NewWebhook": "webhooks.Create webhooks.decodeWebhook", "WebhookChanges": "webhooks.decodeWebhook", "WebhookRotation": "webhooks.decodeRotation",
		"VerifyCode": "codes.decode", "UseCode": "codes.decode codes.decodeUse", "RevokeCodes": "codes.decode codes.Revoke",
		"NewNode": "members.Join", "Transfer": "members.Transfer", "SetClock": "members.SetClock", "NewToken": "tokens.decodeToken",
		"NewSession": "signin.decodeCode",
		"NewDomain":  "domains.Create domains.serveDomain", "DomainChanges": "domains.serveDomain",
		"NewShortUrl": "shlink.decodeNewShortURL shlink.editable", "ShortUrlChanges": "shlink.editable",
		"NewRedirectRules": "shlink.decodeRedirectRules", "DomainRedirects": "shlink.SetRedirects", "TagNames": "shlink.RenameTag",
	} {
		var members []string
		for function := range strings.FieldsSeq(functions) {
			members = append(members, decoded[function]...)
			delete(unnamed, function)
		}
		properties := specificationFor(t).specified.Components.Schemas[schema].Value.Properties
		wantSame(t, "schema "+schema, "has", slices.Collect(maps.Keys(properties)), members)
	}
	for function := range unnamed {
		t.Errorf("%s decodes a request: name its schema here", function)
	}
}

func wantSame(t *testing.T, what, verb string, described, real []string) {
	t.Helper()
	for _, name := range real {
		if !slices.Contains(described, name) {
			t.Errorf("openapi.yaml: %s lacks %q", what, name)
		}
	}
	for _, name := range described {
		if !slices.Contains(real, name) {
			t.Errorf("openapi.yaml: %s %s %q, the code does not", what, verb, name)
		}
	}
}

// find returns the operation for a request, or nil.
func (s *specification) find(r *http.Request) (*routers.Route, map[string]string) {
	segments := strings.Split(r.URL.Path, "/")
	best, bestParams := "", map[string]string(nil)
	for path := range s.strict.Paths.Map() {
		params, fits := map[string]string{}, strings.Count(path, "/") == len(segments)-1
		for i, segment := range strings.Split(path, "/") {
			if !fits {
				break
			}
			name, after, _ := strings.Cut(segment, "}")
			if value, ok := strings.CutSuffix(segments[i], after); ok && value != "" && strings.HasPrefix(name, "{") {
				params[name[1:]] = value
			} else {
				fits = segment == segments[i]
			}
		}
		// Among paths with the same number of parameters, the longer one is more specific: /{key}+.
		if fits && (best == "" || len(params) < len(bestParams) || len(params) == len(bestParams) && len(path) > len(best)) {
			best, bestParams = path, params
		}
	}
	item := s.strict.Paths.Value(best)
	if item == nil {
		return nil, nil
	}
	op := item.GetOperation(r.Method)
	if op == nil && r.Method == http.MethodHead {
		op = item.Get
	}
	if op == nil {
		return nil, nil
	}
	return &routers.Route{Spec: s.strict, Path: best, PathItem: item, Method: r.Method, Operation: op}, bestParams
}

// unlisted headers belong to HTTP and are not described in OpenAPI documents.
var unlisted = []string{"Content-Type", "Content-Length", "Connection", "Date"}

// faults returns the differences between an exchange and the document. The request is only checked if it was
// accepted, the code of a problem only if codes is true.
func (s *specification) faults(r *http.Request, body string, w *httptest.ResponseRecorder, codes bool) error {
	route, params := s.find(r)
	if route == nil {
		return nil
	}
	input := &openapi3filter.RequestValidationInput{
		Request: r, PathParams: params, Route: route, QueryParams: r.URL.Query(),
		Options: &openapi3filter.Options{
			AuthenticationFunc: openapi3filter.NoopAuthenticationFunc, IncludeResponseStatus: true, ExcludeRequestBody: body == "",
			RejectWhenRequestBodyNotSpecified: true, SkipSettingDefaults: true, MultiError: true,
		},
	}
	if w.Code < 400 {
		for name := range input.QueryParams {
			if route.Path != "/{key}" && route.Operation.Parameters.GetByInAndName("query", name) == nil {
				return fmt.Errorf("the parameter %s is not described", name)
			}
		}
		if r.Body = http.NoBody; body != "" {
			body = withoutNulls(r.Method, body)
			r.Body, r.ContentLength = io.NopCloser(strings.NewReader(body)), int64(len(body))
			if r.Header.Get("Content-Type") == "" && route.Operation.RequestBody != nil {
				r.Header.Set("Content-Type", slices.Collect(maps.Keys(route.Operation.RequestBody.Value.Content))[0])
			}
		}
		if err := openapi3filter.ValidateRequest(context.Background(), input); err != nil {
			return fmt.Errorf("the request was accepted: %w", err)
		}
	}
	response := route.Operation.Responses.Status(w.Code)
	switch {
	case response == nil && w.Code >= 400 && !codes:
		return nil
	case response == nil:
		return fmt.Errorf("the status %d is not described", w.Code)
	}
	for name := range w.Header() {
		described := slices.ContainsFunc(slices.Collect(maps.Keys(response.Value.Headers)), func(header string) bool { return strings.EqualFold(header, name) })
		if !described && !slices.Contains(unlisted, name) {
			return fmt.Errorf("the header %s of status %d is not described", name, w.Code)
		}
	}
	if w.Header().Get("Content-Type") == "application/x-ndjson" {
		for line := range strings.Lines(w.Body.String()) {
			name, value := "Link", map[string]any{}
			if err := json.Unmarshal([]byte(line), &value); err != nil {
				return err
			}
			if value["code"] != nil {
				name = "Problem"
			}
			if value["replay"] != nil {
				replay := map[string]any{}
				for member := range s.strict.Components.Schemas["Replay"].Value.Properties {
					if value[member] != nil {
						replay[member] = value[member]
						delete(value, member)
					}
				}
				if err := s.strict.Components.Schemas["Replay"].Value.VisitJSON(replay, openapi3.EnableJSONSchema2020()); err != nil {
					return fmt.Errorf("a line: %w", err)
				}
			}
			if err := s.strict.Components.Schemas[name].Value.VisitJSON(value, openapi3.EnableJSONSchema2020()); err != nil {
				return fmt.Errorf("a line: %w", err)
			}
		}
	}
	answer := &openapi3filter.ResponseValidationInput{RequestValidationInput: input, Status: w.Code, Header: w.Header(), Options: input.Options}
	if w.Body.Len() == 0 || w.Code >= 400 && !codes {
		options := *input.Options
		options.ExcludeResponseBody = true
		answer.Options = &options
	}
	seen := validResponse{response.Value, fmt.Sprint(r.Method, w.Code, answer.Options.ExcludeResponseBody, w.Header(), w.Body)}
	if _, ok := s.valid.Load(seen); ok {
		return nil
	}
	err := openapi3filter.ValidateResponse(context.Background(), answer.SetBodyBytes(w.Body.Bytes()))
	if err == nil {
		s.valid.Store(seen, true)
	}
	return err
}

// withoutNulls removes null members from a request body. They mean absent, except in a PATCH.
func withoutNulls(method, body string) string {
	var members map[string]any
	if method == http.MethodPatch || !strings.Contains(body, "null") || json.Unmarshal([]byte(body), &members) != nil {
		return body
	}
	maps.DeleteFunc(members, func(_ string, v any) bool { return v == nil })
	data, _ := json.Marshal(members)
	return string(data)
}

func init() {
	for _, kind := range []string{"application/x-ndjson", "text/html", "text/css", "text/javascript", "image/svg+xml", "image/png", "text/event-stream"} {
		openapi3filter.RegisterBodyDecoder(kind, openapi3filter.RegisteredBodyDecoder("text/plain"))
	}
	openapi3filter.RegisterBodyDecoder("application/health+json", openapi3filter.RegisteredBodyDecoder("application/json"))
}

var fuzzing = sync.OnceValue(func() bool {
	f := flag.Lookup("test.fuzz")
	return f != nil && f.Value.String() != ""
})

// wantSpecified checks a test's exchange against the document. It ignores problem codes, because fake nodes
// fail in ways that real ones do not.
func (e exchange) wantSpecified(r *http.Request, body string) {
	e.t.Helper()
	if _, bench := e.t.(*testing.B); bench || fuzzing() || len(body)+e.Body.Len() > 1<<16 {
		return
	}
	if err := specificationFor(e.t).faults(r, body, e.ResponseRecorder, false); err != nil {
		e.t.Errorf("not as openapi.yaml has it: %s %s: %v", r.Method, r.URL, err)
	}
}
