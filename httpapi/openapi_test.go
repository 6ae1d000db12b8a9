package httpapi

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestOpenAPIIsValid(t *testing.T) {
	if testing.Short() {
		t.Skip("long, and has nothing to race with")
	}
	data, err := servedDocument()
	check.NoError(t, err)
	doc, err := openapi3.NewLoader().LoadFromData(data)
	check.NoError(t, err)
	if !strings.HasPrefix(doc.OpenAPI, "3.1.") {
		t.Errorf("OpenAPI %s", doc.OpenAPI)
	}
	ids := map[string]bool{}
	for path, item := range doc.Paths.Map() {
		for method, op := range item.Operations() {
			if op.OperationID == "" ||
				ids[op.OperationID] ||
				op.Summary == "" ||
				len(op.Tags) != 1 ||
				doc.Tags.Get(op.Tags[0]) == nil {
				t.Errorf("%s %s: want an operationId of its own, a summary, and one of the tags", method, path)
			}
			ids[op.OperationID] = true
			for _, response := range op.Responses.Map() {
				if response.Ref != "" { // Validate checks it among the components, and need not repeat that for each use
					response.Value = openapi3.NewResponse().WithDescription(response.Ref)
				}
			}
		}
	}
	// For each example, Validate would compile its schema. The translated document checks those of the many refusals faster.
	for name, response := range specificationFor(t).Components.Responses {
		refusal := response.Value.Content["application/problem+json"]
		if err := refusal.Schema.Value.VisitJSON(refusal.Example, briefErrors...); err != nil {
			t.Errorf("the example of %s: %v", name, err)
		}
		doc.Components.Responses[name].Value.Content["application/problem+json"].Example = nil
	}
	if err := doc.Validate(t.Context(), openapi3.EnableExamplesValidation()); err != nil {
		reason, _, _ := strings.Cut(err.Error(), "\nSchema:") // the rest is the whole schema
		t.Errorf("openapi.yaml: %s", reason)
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
		if s.Type.Is("object") &&
			len(s.Properties) == 0 &&
			s.AdditionalProperties.Has == nil &&
			s.AdditionalProperties.Schema == nil {
			t.Errorf("%s needs properties or additionalProperties", name)
		}
		for field, inner := range s.Properties {
			inspect(name+"."+field, inner.Value)
		}
		if s.Items != nil {
			inspect(name+"[]", s.Items.Value)
		}
	}
	for name, schema := range specificationFor(t).Components.Schemas {
		inspect(name, schema.Value)
	}
}

// openAPIPath converts the path of a route to OpenAPI syntax, such as /v1/keys/{key}.
func openAPIPath(path string) string {
	return regexp.MustCompile(`:(\w+)`).ReplaceAllString(path, "{$1}")
}

func TestOpenAPIHasEveryRoute(t *testing.T) {
	missing := map[string]bool{} // missing from the table
	for path, item := range specificationFor(t).Paths.Map() {
		for method := range item.Operations() {
			missing[method+" "+path] = true
		}
	}
	delete(missing, "HEAD /{key}") // served by GET /:key
	delete(missing, "GET /{key}+")

	for _, r := range allRoutes(t) {
		name := r.Method + " " + openAPIPath(r.Path)
		if !missing[name] {
			t.Errorf("openapi.yaml lacks %s", name)
			continue
		}
		delete(missing, name)
		op := specificationFor(t).Paths.Value(openAPIPath(r.Path)).GetOperation(r.Method)
		role, secured := "public", 0
		if !r.IsPublic() {
			role, secured = access.RoleName(r.Role), 2
		}
		if op.Extensions["x-role"] != role ||
			len(*op.Security) != secured ||
			secured > 0 && (*op.Security)[0]["bearer"][0] != role {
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
	source, err := parser.ParseFile(token.NewFileSet(), "internal/web/problem/kinds.go", nil, 0)
	check.NoError(t, err)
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
	for _, code := range specificationFor(t).Components.Schemas["Problem"].Value.Properties["code"].Value.Enum {
		described[code] = true
	}
	for _, item := range specificationFor(t).Paths.Map() {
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
		"ImportMessage": "linkfile.Message", "ImportAdvice": "linkfile.Advice",
		"ImportColumn": "imports.columnJSON", "ImportField": "imports.fieldJSON", "ImportRow": "imports.rowJSON", "ImportStop": "imports.stopJSON",
		"ListProgress": "links.progressJSON",
		"KeyState":     "keys.keyJSON", "Lease": "keys.leaseJSON", "Row": "keys.rowJSON", "RowPage": "keys.rowPage",
		"Keyspace": "client.Keyspace", "Keyspaces": "keys.SpacesJSON", "KeyHistory": "keys.historyJSON", "KeyPeriod": "keys.periodJSON",
		"VisitReport": "client.VisitReport", "PeriodVisits": "client.PeriodVisits", "VisitTotals": "client.VisitTotals",
		"VisitDetails": "client.VisitDetails", "VisitedLinks": "client.VisitedLinks", "VisitedLink": "client.VisitedLink",
		"Reach": "client.Reach", "Stats": "visitreports.statsJSON", "Day": "client.DayVisits", "Name": "client.NamedVisits",
		"Resumed": "client.Resumed", "Step": "client.Step", "WarningParts": "client.WarningParts", "Advice": "client.Advice",
		"Status": "members.statusJSON", "Warning": "client.Warning", "Digest": "client.Digest", "Node": "client.Node",
		"RestoreJob": "backup.restoreJobJSON", "RestoreNode": "client.RestoreNode",
		"Restored": "backup.restoredJSON", "Backup": "backup.backupJSON", "RestoredKeyspace": "client.RestoredKeyspace",
		"Webhook": "webhooks.webhookJSON", "WebhookTest": "webhooks.webhookTestJSON", "WebhookEvent": "webhooks.webhookEventJSON",
		"CodeState": "codes.stateJSON", "CodeUse": "codes.useJSON", "Redemption": "codes.redemptionJSON", "Take": "codes.batchJSON",
		"Label": "client.Label", "ListedCode": "codes.listedJSON", "CodeCounts": "client.CodeCounts", "UpdatedTake": "codes.updatedBatchJSON",
		"Token": "tokens.tokenJSON", "LinkDomain": "domains.domainJSON", "Certificate": "domains.certificateJSON",
		"ShortUrl": "shlink.shortURLJSON", "ShortUrlMeta": "shlink.shortURLMetaJSON", "VisitsSummary": "shlink.visitsSummaryJSON",
		"Pagination": "shlink.paginationJSON", "TagStats": "shlink.tagStatsJSON", "RedirectRules": "shlink.redirectRulesJSON",
		"Domain": "shlink.domainJSON", "NotFoundRedirects": "shlink.redirectsJSON",
	} {
		schema := specificationFor(t).Components.Schemas[name].Value
		var members, required []string
		for _, field := range fieldsOf(t, goType) {
			member, options := jsonTag(field)
			if member == "-" {
				continue
			}

			members = append(members, member)
			if !strings.Contains(options, "omitempty") {
				required = append(required, member)
			}
		}
		wantSame(t, "schema "+name, "has", slices.Collect(maps.Keys(schema.Properties)), members)

		// A member that the schema lacks has just been reported.
		required = slices.DeleteFunc(required, func(member string) bool { return schema.Properties[member] == nil })
		wantSame(t, "the required list of schema "+name, "has", schema.Required, required)
	}
}

// fieldsOf returns the fields of a struct such as "client.Reach", including those of the structs that it embeds.
func fieldsOf(t *testing.T, name string) (fields []*ast.Field) {
	pkg, _, _ := strings.Cut(name, ".")
	for _, field := range declaredType(t, name).(*ast.StructType).Fields.List {
		switch embedded := types.ExprString(field.Type); {
		case field.Names != nil || field.Tag != nil:
			fields = append(fields, field)
		case strings.Contains(embedded, "."):
			fields = append(fields, fieldsOf(t, embedded)...)
		default:
			fields = append(fields, fieldsOf(t, pkg+"."+embedded)...)
		}
	}
	return fields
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
		"TakeKeys": "keys.decodeKeyRequest", "ReturnKeys": "keys.decodeReturn", "NewKeyspace": "keys.decodeKeyspace", "KeyspaceChanges": "keys.decodeKeyspaceChange",
		"NewLink": "linkjson.DecodeCreate linkjson.appendCommon", "LinkChanges": "linkjson.DecodeUpdate linkjson.appendCommon",
		"Rule": "linkjson.decodeRule", "LinkHistory": "linkjson.decodeHistory", "LineExtras": "links.readBatch", "ImportOptions": "imports.decodeOptions",
		"BulkDelete": "links.decodeBulk links.decode", "BulkUpdate": "links.BulkUpdate links.decodeBulk links.decode",
		"BulkRetarget": "links.Retarget links.decodeBulk links.decode", "SetRetention": "links.SetRetention",
		"TagRename": "links.RenameTag links.decodeForTag links.decode", "TagDelete": "links.decodeForTag links.decode",
		"NewWebhook": "webhooks.Create webhooks.decodeWebhook", "WebhookChanges": "webhooks.decodeWebhook", "WebhookRotation": "webhooks.Rotate",
		"VerifyCode": "codes.decode", "UseCode": "codes.decode codes.decodeWithReference", "RevokeCodes": "codes.decode codes.Revoke",
		"Resumption":     "members.Resume",
		"CompactionStep": "members.Compact",
		"NewNode":        "members.Join", "Transfer": "members.Transfer", "SetClock": "members.SetClock", "NewToken": "tokens.decodeToken",
		"ChangeExtras": "links.decodeChange",
		"TakeChanges":  "codes.decodeTimes",
		"ExcludeKeys":  "keys.decodeExclusion",
		"NewSession":   "signin.decodeCode",
		"NewDomain":    "domains.Create domains.serveDomain", "DomainChanges": "domains.serveDomain",
		"NewShortUrl": "shlink.decodeNewShortURL shlink.editable", "ShortUrlChanges": "shlink.editable",
		"NewRedirectRules": "shlink.decodeRedirectRules", "DomainRedirects": "shlink.SetRedirects", "TagNames": "shlink.RenameTag",
	} {
		var members []string
		for function := range strings.FieldsSeq(functions) {
			members = append(members, decoded[function]...)
			delete(unnamed, function)
		}
		properties := specificationFor(t).Components.Schemas[schema].Value.Properties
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
