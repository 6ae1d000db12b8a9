package httpapi

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/labstack/echo/v4"
	"go.yaml.in/yaml/v3"
)

// openAPISource is the OpenAPI document as it is maintained. It leaves out what the tables of this package
// define; openAPI adds it: the role for each operation, the codes that every operation may return, and the
// responses for these codes.
//
//go:embed openapi.yaml
var openAPISource []byte

// openAPIPage is GET /openapi.json. The document is built for the first request.
func (s *Server) openAPIPage(_ context.Context, c echo.Context) error {
	document, err := s.openAPI()
	if err != nil {
		return err
	}
	return document.respond(c)
}

// docsPage is GET /docs, a page that shows the OpenAPI document.
func (s *Server) docsPage(_ context.Context, c echo.Context) error {
	return docsAsset.respond(c)
}

// openAPI builds the document as JSON, for routes below prefix. Its members keep the order of the source.
func openAPI(version, prefix string) (uiAsset, error) {
	var source yaml.Node
	if err := yaml.Unmarshal(openAPISource, &source); err != nil {
		return uiAsset{}, fmt.Errorf("openapi.yaml: %w", err)
	}
	doc := copied(source.Content[0])
	expand(doc)
	set(member(doc, "info"), "version", version)
	set(member(doc, "servers").Content[0], "url", cmp.Or(prefix, "/"))
	components := member(doc, "components")
	set(components, "responses", map[string]any{})
	refusals := member(components, "responses")
	s := (*Server)(nil) // only for its routes
	for _, r := range append(s.apiRoutes(), s.keyRoutes()...) {
		paths, methods := []string{openAPIPath(r.path)}, []string{r.method}
		if r.method == http.MethodGet {
			methods = append(methods, http.MethodHead)
			if r.path == "/:key" {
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
	var codes []string
	for _, k := range kinds {
		codes = append(codes, k.code)
	}
	schema := member(member(components, "schemas"), "Problem")
	set(member(member(schema, "properties"), "code"), "enum", codes)
	set(schema, "description", member(schema, "description").Value+"\n\n"+listKinds(kinds))
	data, err := appendYAML(nil, doc)
	return newAsset(append(data, '\n'), "application/json"), err
}

// previewPath is handled by Server.redirect and has no route of its own.
const previewPath = "/{key}+"

// openAPIPath converts the path of a route to OpenAPI syntax, such as /v1/keys/{key}.
func openAPIPath(path string) string {
	segments := strings.Split(path, "/")
	for i, segment := range segments {
		if name, ok := strings.CutPrefix(segment, ":"); ok {
			segments[i] = "{" + name + "}"
		}
	}
	return strings.Join(segments, "/")
}

var domainParameters = map[reach]string{oneDomain: "Domain", anyDomains: "Domains", spanning: "ShlinkDomains"}

// describe adds what the tables define to an operation.
func describe(op *yaml.Node, r route, refusals *yaml.Node) {
	role, security := "public", []map[string][]string{}
	if r.least != public {
		role = roleNames[r.least]
		security = []map[string][]string{{"bearer": {role}}, {"apiKey": {role}}}
	}
	set(op, "x-role", role)
	set(op, "security", security)
	if name := domainParameters[r.reach()]; name != "" {
		add(op, "parameters", reference("parameters", name))
	}
	add(op, "parameters", reference("parameters", "X-Kgs-Timeout"))
	all := []string{"X-Kgs-Node"}
	if isAPI(r.path) {
		all = append(all, "X-Content-Type-Options", "Referrer-Policy")
	}
	var written []string // headers named in the source
	if headers := member(op, "x-headers"); headers != nil {
		for _, header := range headers.Content {
			written = append(written, header.Value)
		}
	}
	if r.least != public && !slices.Contains(written, "Cache-Control") {
		all = append(all, "Cache-Control")
	}
	responses := member(op, "responses")
	for i := 1; i < len(responses.Content); i += 2 {
		setHeaders(responses.Content[i], append(all, written...))
	}
	var answered []string
	for _, group := range byStatus(codesOf(op, r), isShlink(r.path)) {
		status := strconv.Itoa(group[0].status)
		for _, k := range group {
			answered = append(answered, k.code)
		}
		if member(responses, status) != nil { // readyz, which responds in plain text
			continue
		}
		headers := written
		switch group[0].status {
		case http.StatusUnauthorized:
			headers = []string{"WWW-Authenticate"}
		case http.StatusMethodNotAllowed:
			headers = append(slices.Clone(written), "Allow")
		case http.StatusRequestTimeout, http.StatusRequestEntityTooLarge, http.StatusUnsupportedMediaType: // refused before the node was asked
			headers = nil
		case http.StatusServiceUnavailable, http.StatusTooManyRequests:
			headers = append(slices.Clone(written), "Retry-After")
		}
		name := refusalName(group, headers)
		if isShlink(r.path) {
			name += ".shlink"
		} else if !isAPI(r.path) {
			name += ".page"
		}
		set(responses, status, reference("responses", name))
		if member(refusals, name) != nil {
			continue
		}
		set(refusals, name, refusal(group))
		setHeaders(member(refusals, name), append([]string{"X-Kgs-Node", "X-Content-Type-Options", "Referrer-Policy", "Cache-Control"}, headers...))
		if !isAPI(r.path) {
			set(member(member(refusals, name), "content"), "text/html", map[string]any{"schema": map[string]any{"type": "string"}})
			set(member(member(refusals, name), "headers"), "Content-Security-Policy",
				map[string]any{"description": "Sent with HTML pages.", "schema": map[string]any{"type": "string"}})
		}
	}
	set(op, "x-codes", answered)
}

// codesOf returns the problem codes of an operation: those that follow from its route, and those named in the
// source.
func codesOf(op *yaml.Node, r route) []string {
	codes := []string{"invalid_request"} // invalid X-Kgs-Timeout
	if r.least != public {               // authentication may involve the leader
		codes = append(codes, "unauthorized", "no_leader", "busy", "stopped", "outcome_unknown", "internal")
		if r.method == http.MethodGet {
			codes = append(codes, "timeout", "canceled")
		} else {
			codes = append(codes, "disk_full", "wrong_clock", "upgrade_pending", "cross_origin")
		}
	}
	if r.least > read {
		codes = append(codes, "forbidden")
	}
	if r.reach() >= oneDomain {
		codes = append(codes, "domain_not_found")
	}
	if r.least != public && r.least != admin && r.reach() != neutral {
		codes = append(codes, "wrong_domain")
	}
	if r.limited() {
		codes = append(codes, "too_many_requests")
	}
	if body := member(op, "requestBody"); body != nil && r.least != public { // redirects read no body
		codes = append(codes, "body_too_slow")
		if member(member(body, "content"), "application/octet-stream") == nil {
			codes = append(codes, "body_too_large", "unsupported_media_type")
		}
	}
	if written := member(op, "x-codes"); written != nil {
		for _, code := range written.Content {
			codes = append(codes, code.Value)
		}
	}
	for _, parameter := range member(op, "parameters").Content {
		if strings.HasSuffix(member(parameter, "$ref").Value, "/Idempotency-Key") {
			codes = append(codes, "invalid_idempotency_key")
		}
	}
	return codes
}

// byStatus groups the kinds with these codes by status. For Shlink's API, it uses the statuses of that API.
func byStatus(codes []string, shlink bool) (groups [][]*kind) {
	for _, k := range kinds {
		if !slices.Contains(codes, k.code) {
			continue
		}
		if shlink {
			k = k.inShlink()
		}
		at := slices.IndexFunc(groups, func(group []*kind) bool { return group[0].status == k.status })
		if at < 0 {
			at, groups = len(groups), append(groups, nil)
		}
		groups[at] = append(groups[at], k)
	}
	return groups
}

// refusal returns the response for kinds of the same status.
func refusal(group []*kind) map[string]any {
	codes := make([]string, len(group))
	for i, k := range group {
		codes[i] = k.code
	}
	first := problem{kind: group[0], detail: group[0].title}
	for _, row := range errorTable {
		if row.kind.code == group[0].code {
			first.detail = row.err.Error()
			break
		}
	}
	return map[string]any{
		"description": listKinds(group),
		"content": map[string]any{"application/problem+json": map[string]any{
			"schema": map[string]any{
				"$ref": "#/components/schemas/Problem", "type": "object",
				"properties": map[string]any{"status": map[string]any{"const": group[0].status}, "code": map[string]any{"enum": codes}},
			},
			"example": map[string]any{
				"type": "urn:kgs:problem:" + first.kind.code, "title": first.kind.title,
				"status": first.kind.status, "detail": first.detail, "code": first.kind.code,
			},
		}},
	}
}

// refusalName is equal for equal responses, so that operations can share them.
func refusalName(group []*kind, headers []string) string {
	names := make([]string, len(group))
	for i, k := range group {
		names[i] = k.code
	}
	return strings.Join(append(names, headers...), ".")
}

func listKinds(list []*kind) string {
	var text strings.Builder
	for _, k := range list {
		fmt.Fprintf(&text, "- `%s`: %s\n", k.code, k.title)
	}
	return text.String()
}

func reference(section, name string) map[string]any {
	return map[string]any{"$ref": "#/components/" + section + "/" + name}
}

// expand replaces the abbreviations used in the source.
func expand(n *yaml.Node) {
	for i := 0; i+1 < len(n.Content) && n.Kind == yaml.MappingNode; i += 2 {
		value := n.Content[i+1]
		switch key := n.Content[i].Value; {
		case (key == "schema" || key == "items") && value.Kind == yaml.ScalarNode:
			set(n, key, reference("schemas", value.Value))
		case key == "headers" && value.Kind == yaml.SequenceNode:
			headers := map[string]any{}
			for _, name := range value.Content {
				headers[name.Value] = reference("headers", name.Value)
			}
			set(n, key, headers)
		case key == "parameters" && value.Kind == yaml.SequenceNode:
			list := []any{}
			for _, name := range value.Content {
				list = append(list, reference("parameters", name.Value))
			}
			set(n, key, list)
		}
	}
	for _, child := range n.Content {
		expand(child)
	}
}

// copied returns n with aliases replaced by copies, so that an addition to one operation does not show up in
// others.
func copied(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	c := *n
	c.Content = make([]*yaml.Node, len(n.Content))
	for i, child := range n.Content {
		c.Content[i] = copied(child)
	}
	return &c
}

// member returns the value of a member, or nil if there is none. n may be nil.
func member(n *yaml.Node, name string) *yaml.Node {
	if n == nil {
		return nil
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == name {
			return n.Content[i+1]
		}
	}
	return nil
}

// set replaces a member, or appends it.
func set(n *yaml.Node, name string, value any) {
	var node yaml.Node
	if err := node.Encode(value); err != nil {
		panic(err) // only called with values that can be encoded
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == name {
			n.Content[i+1] = &node
			return
		}
	}
	n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: name}, &node)
}

// add appends to a list, which it creates if necessary.
func add(n *yaml.Node, name string, value any) {
	var list []any
	if old := member(n, name); old != nil {
		_ = old.Decode(&list)
	}
	set(n, name, append(list, value))
}

// setHeaders adds headers to a response.
func setHeaders(response *yaml.Node, names []string) {
	if member(response, "headers") == nil {
		set(response, "headers", map[string]any{})
	}
	for _, name := range names {
		set(member(response, "headers"), name, reference("headers", name))
	}
}

// appendYAML appends a node as JSON.
func appendYAML(dst []byte, n *yaml.Node) (_ []byte, err error) {
	switch n.Kind {
	case yaml.MappingNode, yaml.SequenceNode:
		brackets, step := "[]", 1
		if n.Kind == yaml.MappingNode {
			brackets, step = "{}", 2
		}
		dst = append(dst, brackets[0])
		for i, child := range n.Content {
			if i > 0 {
				dst = append(dst, ",:"[i%step])
			}
			if step == 2 && i%2 == 0 { // names such as '201' are strings
				child = &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: child.Value}
			}
			if dst, err = appendYAML(dst, child); err != nil {
				return nil, err
			}
		}
		return append(dst, brackets[1]), nil
	case yaml.ScalarNode:
		var value any
		var buf bytes.Buffer
		if err := errors.Join(n.Decode(&value), encodeTo(&buf, value)); err != nil {
			return nil, err
		}
		return append(dst, bytes.TrimRight(buf.Bytes(), "\n")...), nil
	}
	return nil, fmt.Errorf("openapi.yaml:%d: neither a mapping nor a list nor a value", n.Line)
}
