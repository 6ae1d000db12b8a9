// Package openapi builds the OpenAPI document from openapi.yaml, the route table and the kinds
// of problems. Its only state is the finished document.
package openapi

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/labstack/echo/v4"
	"go.yaml.in/yaml/v3"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/router"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/shlink"
	"github.com/kgs-cluster/kgs/httpapi/internal/ui"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
)

// NewHandler returns the handler of GET /openapi.json, for a service below the path prefix. It
// builds the document for the first request, so routes may include the handler itself.
func NewHandler(routes func() []router.Route, version, prefix string) router.Handler {
	once := sync.OnceValues(func() (ui.Asset, error) { return build(routes(), version, prefix) })
	return func(_ context.Context, c echo.Context) error {
		asset, err := once()
		if err != nil {
			return err
		}
		return asset.Respond(c)
	}
}

// document is the hand-written part of the OpenAPI document. The function build generates the rest: the role that each
// operation needs, the error codes that any operation may return, and the responses for these codes. It takes these
// facts from the route table and from package problem.
//
//go:embed openapi.yaml
var document []byte

// build builds the document as JSON, for routes below prefix. Its members keep the order of the
// source.
func build(routes []router.Route, version, prefix string) (ui.Asset, error) {
	var source yaml.Node
	if err := yaml.Unmarshal(document, &source); err != nil {
		return ui.Asset{}, fmt.Errorf("openapi.yaml: %w", err)
	}

	doc := copied(source.Content[0])
	expand(doc)
	set(member(doc, "info"), "version", version)
	set(member(doc, "servers").Content[0], "url", cmp.Or(prefix, "/"))
	components := member(doc, "components")
	set(components, "responses", map[string]any{})
	refusals := member(components, "responses")
	for _, r := range routes {
		paths, methods := []string{pathOf(r.Path)}, []string{r.Method}
		if r.Method == http.MethodGet {
			methods = append(methods, http.MethodHead)
			if r.Path == "/:key" {
				paths = append(paths, previewPath)
			}
		}

		for _, path := range paths {
			for _, method := range methods {
				if op := member(member(member(doc, "paths"), path), strings.ToLower(method)); op != nil {
					describe(op, r, refusals)
				}
			}
		}
	}

	schema := member(member(components, "schemas"), "Problem")
	set(member(member(schema, "properties"), "code"), "enum", codesIn(problem.Kinds))
	set(schema, "description", member(schema, "description").Value+"\n\n"+listKinds(problem.Kinds))
	var data bytes.Buffer
	err := writeJSON(&data, doc)
	return ui.NewAsset(append(data.Bytes(), '\n'), "application/json"), err
}

// previewPath is handled by the route of /{key} and has no route of its own.
const previewPath = "/{key}+"

// pathOf converts the path of a route to OpenAPI syntax, such as /v1/keys/{key}.
func pathOf(path string) string { return pathParameter.ReplaceAllString(path, "{$1}") }

var pathParameter = regexp.MustCompile(`:(\w+)`)

var domainParameters = map[access.Reach]string{
	access.OneDomain:  "InDomain",
	access.Batch:      "InDomain",
	access.AnyDomains: "InDomains",
	access.Spanning:   "ShlinkDomains",
}

// describe adds what the tables define to an operation.
func describe(op *yaml.Node, r router.Route, refusals *yaml.Node) {
	role, security := "public", []any{}
	if !r.IsPublic() {
		role = access.RoleName(r.Role)
		security = []any{map[string]any{"bearer": []string{role}}, map[string]any{"apiKey": []string{role}}}
	}

	set(op, "x-role", role)
	set(op, "security", security)
	if name := domainParameters[r.Reach]; name != "" {
		add(op, "parameters", reference("parameters", name))
	}

	add(op, "parameters", reference("parameters", "X-Kgs-Timeout"))
	all := []string{"X-Kgs-Node"}
	if paths.IsAPI(r.Path) {
		all = append(all, "X-Content-Type-Options", "Referrer-Policy")
	}

	written := texts(member(op, "x-headers")) // headers named in the source
	if !r.IsPublic() && !slices.Contains(written, "Cache-Control") {
		all = append(all, "Cache-Control")
	}

	responses := member(op, "responses")
	for i := 1; i < len(responses.Content); i += 2 {
		setHeaders(responses.Content[i], append(all, written...))
	}

	var answered []string
	for _, group := range byStatus(codesOf(op, r), paths.IsShlink(r.Path)) {
		status := strconv.Itoa(group[0].Status)
		answered = append(answered, codesIn(group)...)
		if member(responses, status) != nil { // readyz, which responds in plain text
			continue
		}

		headers := written
		switch group[0].Status {
		case http.StatusUnauthorized:
			headers = []string{"WWW-Authenticate"}
		case http.StatusMethodNotAllowed:
			headers = append(slices.Clone(written), "Allow")
		case http.StatusRequestTimeout, http.StatusRequestEntityTooLarge, http.StatusUnsupportedMediaType: // refused before the node was asked
			headers = nil
		case http.StatusServiceUnavailable, http.StatusTooManyRequests:
			headers = append(slices.Clone(written), "Retry-After")
		}

		name := strings.Join(append(codesIn(group), headers...), ".") // equal for equal responses, so that operations can share them
		if paths.IsShlink(r.Path) {
			name += ".shlink"
		} else if !paths.IsAPI(r.Path) {
			name += ".page"
		}

		set(responses, status, reference("responses", name))
		if member(refusals, name) != nil {
			continue
		}

		set(refusals, name, refusal(group))
		setHeaders(member(refusals, name), append([]string{"X-Kgs-Node", "X-Content-Type-Options", "Referrer-Policy", "Cache-Control"}, headers...))
		if !paths.IsAPI(r.Path) {
			set(member(member(refusals, name), "content"), "text/html", map[string]any{"schema": map[string]any{"type": "string"}})
			set(member(member(refusals, name), "headers"), "Content-Security-Policy",
				map[string]any{"description": "Sent with HTML pages.", "schema": map[string]any{"type": "string"}})
		}
	}

	set(op, "x-codes", answered)
}

// codesOf returns the problem codes of an operation: those that follow from its route, and
// those named in the source.
func codesOf(op *yaml.Node, r router.Route) []string {
	codes := []string{"invalid_request"} // invalid X-Kgs-Timeout
	if !r.IsPublic() {                   // authentication may involve the leader
		codes = append(codes, "unauthorized", "no_leader", "busy", "disk_full", "stopped", "outcome_unknown", "internal")
		if r.Method == http.MethodGet {
			codes = append(codes, "timeout", "canceled")
		} else {
			codes = append(codes, "wrong_clock", "upgrade_pending", "cross_origin")
		}
	}

	if !pb.Role_MONITOR.Includes(r.Role) {
		codes = append(codes, "forbidden")
	}
	if r.Reach >= access.OneDomain {
		codes = append(codes, "domain_not_found")
	}
	if !r.IsPublic() && r.Role != pb.Role_ADMIN && r.Reach != access.Neutral {
		codes = append(codes, "wrong_domain")
	}
	if !r.IsPublic() && pb.Role_KEYS.Includes(r.Role) && !access.SuitsAnyKeyspace(r.Path) {
		codes = append(codes, "wrong_keyspace")
	}
	if r.NeedsInit() && !r.IsPublic() {
		codes = append(codes, "not_initialized")
	}
	if r.IsLimited() {
		codes = append(codes, "too_many_requests")
	}

	if body := member(op, "requestBody"); body != nil && !r.IsPublic() { // redirects read no body
		codes = append(codes, "body_too_slow")
		if member(member(body, "content"), "application/octet-stream") == nil {
			codes = append(codes, "body_too_large", "unsupported_media_type")
		}
	}

	codes = append(codes, texts(member(op, "x-codes"))...)
	for _, parameter := range member(op, "parameters").Content {
		if strings.HasSuffix(member(parameter, "$ref").Value, "/Idempotency-Key") {
			codes = append(codes, "invalid_idempotency_key")
		}
	}
	return codes
}

// byStatus groups the kinds with these codes by status. For Shlink's API, it uses the statuses
// of that API.
func byStatus(codes []string, forShlink bool) (groups [][]*problem.Kind) {
	for _, k := range problem.Kinds {
		if !slices.Contains(codes, k.Code) {
			continue
		}
		if forShlink {
			k = shlink.Kind(k)
		}
		at := slices.IndexFunc(groups, func(group []*problem.Kind) bool { return group[0].Status == k.Status })
		if at < 0 {
			at, groups = len(groups), append(groups, nil)
		}
		groups[at] = append(groups[at], k)
	}
	return groups
}

// refusal returns the response for kinds of the same status.
func refusal(group []*problem.Kind) map[string]any {
	first := group[0]
	return map[string]any{
		"description": listKinds(group),
		"content": map[string]any{"application/problem+json": map[string]any{
			"schema": map[string]any{
				"$ref": "#/components/schemas/Problem", "type": "object",
				"properties": map[string]any{"status": map[string]any{"const": group[0].Status}, "code": map[string]any{"enum": codesIn(group)}},
			},
			"example": map[string]any{
				"type": "urn:kgs:problem:" + first.Code, "title": first.Title,
				"status": first.Status, "detail": problem.TypicalDetail(first), "code": first.Code,
			},
		}},
	}
}

func codesIn(kinds []*problem.Kind) []string {
	return respond.List(kinds, func(k *problem.Kind) string { return k.Code })
}

func listKinds(list []*problem.Kind) string {
	var text strings.Builder
	for _, k := range list {
		fmt.Fprintf(&text, "- `%s`: %s\n", k.Code, k.Title)
	}
	return text.String()
}

func reference(section, name string) map[string]any {
	return map[string]any{"$ref": "#/components/" + section + "/" + name}
}
