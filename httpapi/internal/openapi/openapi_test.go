package openapi

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/router"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
)

// parse returns a source with its abbreviations expanded.
func parse(t *testing.T, source string) *yaml.Node {
	t.Helper()
	var root yaml.Node
	if err := yaml.Unmarshal([]byte(source), &root); err != nil {
		t.Fatal(err)
	}
	doc := copied(root.Content[0])
	expand(doc)
	return doc
}

func TestSourceBecomesJSON(t *testing.T) {
	for source, want := range map[string]string{
		`{z: 1, 201: '2', a: [true, null, "<"]}`: `{"z":1,"201":"2","a":[true,null,"<"]}`,
		`{a: {schema: Link}}`:                    `{"a":{"schema":{"$ref":"#/components/schemas/Link"}}}`,
		`{parameters: [B, A]}`:                   `{"parameters":[{"$ref":"#/components/parameters/B"},{"$ref":"#/components/parameters/A"}]}`,
		`{headers: [ETag]}`:                      `{"headers":{"ETag":{"$ref":"#/components/headers/ETag"}}}`,
	} {
		var got bytes.Buffer
		if err := writeJSON(&got, parse(t, source)); err != nil || got.String() != want {
			t.Errorf("%s: got %s, %v; want %q and no error", source, &got, err, want)
		}
	}
}

func TestAnAliasIsACopy(t *testing.T) {
	doc := parse(t, `{a: &shared {list: [x]}, b: *shared}`)
	add(member(doc, "a"), "list", "y")
	if got := texts(member(member(doc, "b"), "list")); !slices.Equal(got, []string{"x"}) {
		t.Errorf("the other list became %q, want %q", got, []string{"x"})
	}
}

func TestCodesFollowFromTheRoute(t *testing.T) {
	for _, c := range []struct {
		route         router.Route
		source        string
		with, without string
	}{
		{router.Route{Method: "GET", Path: "/:key"}, `x-codes: [link_expired]`, "invalid_request link_expired", "unauthorized too_many_requests"},
		{router.Route{
			Method: "GET",
			Path:   "/v1/links",
			Role:   pb.Role_READ,
			Reach:  access.AnyDomains,
		}, `parameters: [limit]`,
			"unauthorized timeout disk_full domain_not_found wrong_domain wrong_keyspace too_many_requests forbidden", "wrong_clock body_too_slow invalid_idempotency_key"},
		{router.Route{
			Method: "PUT",
			Path:   "/v1/cluster/snapshot",
			Role:   pb.Role_ADMIN,
		}, `{parameters: [Idempotency-Key], requestBody: {content: {application/octet-stream: {}}}}`,
			"forbidden disk_full body_too_slow invalid_idempotency_key", "timeout wrong_domain wrong_keyspace body_too_large"},
	} {
		op := parse(t, c.source)
		set(op, "responses", map[string]any{})
		describe(op, c.route, nodeOf(map[string]any{}))
		got := texts(member(op, "x-codes"))
		for want, codes := range map[bool]string{true: c.with, false: c.without} {
			for code := range strings.FieldsSeq(codes) {
				if slices.Contains(got, code) != want {
					t.Errorf("%s: %s in %q is %v", c.route.Path, code, got, !want)
				}
			}
		}
	}
}
