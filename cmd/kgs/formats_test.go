package main

import (
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// noData are commands that print no data for programs.
var noData = []string{
	"kgs domains delete", "kgs domains forget", "kgs webhooks delete", "kgs cluster replace", "kgs cluster rejoin", "kgs cluster init",
	"kgs links delete", "kgs cluster join", "kgs cluster remove", "kgs cluster readmit", "kgs snapshot cancel", "kgs token revoke", "kgs serve", "kgs completion", "kgs help",
}

// printing defines how each other command is run. With a route, it prints the response of that route. Without
// one, it needs no server or a real one at KGS_ADDR.
var printing = map[string]struct{ args, route string }{
	"kgs webhooks create":          {"https://x/", "POST /v1/webhooks"},
	"kgs webhooks list":            {"", "GET /v1/webhooks"},
	"kgs webhooks get":             {"w", "GET /v1/webhooks/{id}"},
	"kgs webhooks update":          {"w --name x", "PATCH /v1/webhooks/{id}"},
	"kgs webhooks pause":           {"w", "PATCH /v1/webhooks/{id}"},
	"kgs webhooks resume":          {"w", "PATCH /v1/webhooks/{id}"},
	"kgs webhooks test":            {"w", "POST /v1/webhooks/{id}/test"},
	"kgs webhooks rotate":          {"w", "POST /v1/webhooks/{id}/rotate"},
	"kgs webhooks discard-backlog": {"w", "DELETE /v1/webhooks/{id}/backlog"},

	"kgs links create":            {"https://x/", "POST /v1/links"},
	"kgs links get":               {"abc", "GET /v1/links/{key}"},
	"kgs links stats":             {"abc", "GET /v1/links/{key}/stats"},
	"kgs links update":            {"abc --title x", "PATCH /v1/links/{key}"},
	"kgs links list":              {"--limit 1", "GET /v1/links"},
	"kgs links import":            {"urls.txt", ""},
	"kgs links export":            {"", ""},
	"kgs links bulk-update":       {"--tag a --ttl 1h --yes", ""},
	"kgs links pause":             {"--tag a --yes", ""},
	"kgs links resume":            {"--tag a --yes", ""},
	"kgs links retarget":          {"https://a.example https://b.example --yes", ""},
	"kgs cluster retention":       {"", "GET /v1/cluster/retention"},
	"kgs visits show":             {"", "GET /v1/visits"},
	"kgs visits top":              {"", "GET /v1/visits/top"},
	"kgs visits links":            {"", ""},
	"kgs visits delete":           {"abc", "DELETE /v1/links/{key}/visits"},
	"kgs tags list":               {"", ""},
	"kgs tags rename":             {"a b --yes", ""},
	"kgs tags delete":             {"a --yes", ""},
	"kgs domains add":             {"a.example", "POST /v1/domains"},
	"kgs domains list":            {"", "GET /v1/domains"},
	"kgs domains retry":           {"a.example", "POST /v1/domains/{name}/certificate/retry"},
	"kgs domains update":          {"a.example --root-url https://x/", "PATCH /v1/domains/{name}"},
	"kgs keys take":               {"", "POST /v1/keys"},
	"kgs keys inspect":            {"abc", "GET /v1/keys/{key}"},
	"kgs keys return":             {"--receipt r abc", "POST /v1/keys/return"},
	"kgs keys exclude":            {"keys.txt", ""},
	"kgs codes issue":             {"--keyspace v", "POST /v1/keys"},
	"kgs codes redeem":            {"c --reference r --keyspace v", "POST /v1/codes/redeem"},
	"kgs codes undo":              {"c --reference r --keyspace v", "POST /v1/codes/undo"},
	"kgs codes revoke":            {"c --keyspace v", "POST /v1/codes/revoke"},
	"kgs codes update":            {"--take 1 --ttl 1h --keyspace v", "PATCH /v1/keyspaces/{name}/takes/{id}"},
	"kgs keyspace list":           {"--all", "GET /v1/keyspaces"},
	"kgs keyspace create":         {"v --alphabet digits --length 8", "POST /v1/keyspaces"},
	"kgs keyspace update":         {"d --grow", "PATCH /v1/keyspaces/{name}"},
	"kgs keyspace confirm":        {"", ""},
	"kgs keyspace stats":          {"", "GET /v1/keyspaces/{name}"},
	"kgs status":                  {"", "GET /v1/cluster"},
	"kgs cluster status":          {"", "GET /v1/cluster"},
	"kgs cluster resume":          {"--yes", ""},
	"kgs cluster compact":         {"", ""},
	"kgs cluster clock":           {"", "GET /v1/cluster"},
	"kgs cluster transfer-leader": {"n2", "POST /v1/cluster/transfer"},
	"kgs token create":            {"--role read", "POST /v1/tokens"},
	"kgs token generate":          {"", ""},
	"kgs token list":              {"", "GET /v1/tokens"},
	"kgs snapshot save":           {"new.backup", ""},
	"kgs snapshot restore":        {"a.backup --yes", "PUT /v1/cluster/snapshot"},
	"kgs snapshot status":         {"a", "GET /v1/cluster/restores/{id}"},
	"kgs snapshot list":           {".", ""},
	"kgs snapshot inspect":        {"a.backup", ""},
	"kgs snapshot verify":         {"a.backup", ""},
	"kgs health":                  {"--timeout 1m", ""},
	"kgs bench keys":              {"--count 2 --clients 1 --warmup 0s", ""},
	"kgs bench create":            {"--count 2 --clients 1 --warmup 0s", ""},
	"kgs bench batch":             {"--count 2 --clients 1 --warmup 0s", ""},
	"kgs bench redirect":          {"--count 2 --clients 1 --warmup 0s --links 1", ""},
	"kgs bench mixed":             {"--count 2 --clients 1 --warmup 0s --links 1", ""},
	"kgs config print":            {"--node-id n1 --data-dir d --initial-cluster n1=127.0.0.1:9080", ""},
	"kgs tls init":                {"--dir tls --nodes n1", ""},
	"kgs version":                 {"", ""},
}

// elsewhere are commands with tests of their own: two run until they are stopped, and the others need a
// data directory, three nodes, codes or a saved link.
var elsewhere = []string{
	"kgs dev", "kgs links watch", "kgs links restore", "kgs cluster recover", "kgs token recover", "kgs cluster check", "kgs cluster drill",
	"kgs codes verify", "kgs codes list", "kgs codes takes", "kgs codes labels", "kgs codes redemptions",
}

// repeatable are the commands that add the field "created" to the API's answer.
var repeatable = []string{"kgs keyspace create", "kgs token create", "kgs webhooks create", "kgs domains add"}

// TestFormats: every command that prints data has --format and can print JSON. If the API returns the same
// data, the JSON is complete.
func TestFormats(t *testing.T) {
	url := oneNode(t)
	t.Setenv("KGS_ADDR", url)
	t.Chdir(t.TempDir())
	if err := os.WriteFile("urls.txt", []byte("https://x/\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile("keys.txt", []byte("9KrSOU\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := kgs.Run(t, "", "snapshot", "save", "a.backup"); got.Code != cli.ExitOK {
		t.Fatalf("got %+v, want Code = %v", got, cli.ExitOK)
	}
	document := openAPIOf(t, url)
	for i, cmd := range leaves(newRoot()) {
		path := cmd.CommandPath()
		if slices.Contains(noData, path) {
			continue
		}
		if testing.Short() && printing[path].route != "" && i%8 != 0 { // these commands all send one request
			continue
		}
		checkFormatFlag(t, cmd)
		if slices.Contains(elsewhere, path) {
			continue
		}
		run, ok := printing[path]
		if !ok {
			t.Errorf("%s: does it print data? Add it to a list of this test", path)
			continue
		}
		args := append(strings.Fields(path)[1:], strings.Fields(run.args)...)
		var want any
		if run.route != "" {
			answer, status := document.answerOf(t, run.route)
			if path == "kgs links list" { // it joins several pages, and these members describe only one
				delete(answer.(map[string]any), "cursors")
				delete(answer.(map[string]any), "progress")
				delete(answer.(map[string]any), "reserved")
			}
			if path == "kgs keys return" { // it adds up the counts of several requests
				delete(answer.(map[string]any), "keys")
			}
			want = answer
			if slices.Contains(repeatable, path) {
				printed := maps.Clone(answer.(map[string]any))
				printed["created"] = true
				want = printed
				status = http.StatusCreated
			}
			args = append(args, "--addr", serveOnce(t, run.route, status, answer))
		}
		got := kgs.Run(t, "", append(args, "--format", "json")...)
		if got.Code != cli.ExitOK {
			t.Errorf("%s: got %+v, want Code = %v", path, got, cli.ExitOK)
			continue
		}
		values := decodeAll(t, path, got.Stdout)
		if diff := check.Diff(values, []any{want}); run.route != "" && diff != "" {
			t.Errorf("%s does not print the API's answer (-answer +printed):\n%s", path, diff)
		}
	}
}

func checkFormatFlag(t *testing.T, cmd *cobra.Command) {
	t.Helper()
	_ = cmd.InheritedFlags() // adds them
	flag := cmd.Flag("format")
	if flag == nil || flag.DefValue != "table" {
		t.Errorf(`%s: %+v as --format, want DefValue = "table"`, cmd.CommandPath(), flag)
		return
	}
	got := kgs.Run(t, "", append(strings.Fields(cmd.CommandPath())[1:], "--format", "xml")...)
	formats := "table or json"
	if cmd.Flag("csv") != nil {
		formats = "table, json or csv"
	}
	if got.Code != cli.ExitLocal || !strings.Contains(got.Stderr, "--format xml: want "+formats+"; see 'kgs help") {
		t.Errorf("%s --format xml: got %+v, want Code = %v and %q in Stderr",
			cmd.CommandPath(), got, cli.ExitLocal, "--format xml: want "+formats+"; see 'kgs help")
	}
}

// decodeAll decodes JSON values, one per line. There must be at least one.
func decodeAll(t *testing.T, what, text string) (values []any) {
	t.Helper()
	for line := range strings.Lines(text) {
		var value any
		if err := json.Unmarshal([]byte(line), &value); err != nil {
			t.Errorf("%s prints %q: %v", what, line, err)
		}
		values = append(values, value)
	}
	if len(values) == 0 {
		t.Errorf("%s prints nothing", what)
	}
	return values
}

func serveOnce(t *testing.T, route string, status int, answer any) string {
	method, path, _ := strings.Cut(route, " ")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		if r.URL.Path == "/v1/visits/wait" { // it precedes a report
			clitest.Answer(http.StatusOK, `{"next_cursor":null}`)(w, r)
			return
		}

		want := strings.Split(path, "/")
		have := strings.Split(r.URL.Path, "/")
		forNote := r.Method == http.MethodGet &&
			slices.Contains([]string{"/readyz", "/v1/cluster", "/v1/domains", "/v1/keyspaces"}, r.URL.Path)
		forNote = forNote || r.URL.Query().Get("only") == "header" // a restore estimates what it burns
		if r.URL.Path != "/livez" && !forNote && (r.Method != method || len(have) != len(want)) {
			t.Errorf("asked for %s %s, not %s", r.Method, r.URL.Path, route)
		}
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("X-Kgs-Node", "n1")
		w.WriteHeader(status)
		json.NewEncoder(w).Encode(answer)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// openAPIDocument is the description of the API.
type openAPIDocument map[string]any

func openAPIOf(t *testing.T, url string) (d openAPIDocument) {
	t.Helper()
	response, err := http.Get(url + "/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if err := json.NewDecoder(response.Body).Decode(&d); err != nil {
		t.Fatal(err)
	}
	return d
}

func (d openAPIDocument) at(path ...string) any {
	var at any = map[string]any(d)
	for _, name := range path {
		at = at.(map[string]any)[name]
	}
	return at
}

// answerOf returns a response of a route with all possible fields, and its status.
func (d openAPIDocument) answerOf(t *testing.T, route string) (answer any, status int) {
	t.Helper()
	method, path, _ := strings.Cut(route, " ")
	responses := d.at("paths", path, strings.ToLower(method), "responses").(map[string]any)
	for code, status := range map[string]int{"201": 201, "200": 200} {
		if response, ok := responses[code].(map[string]any); ok {
			content := response["content"].(map[string]any)["application/json"].(map[string]any)
			return d.sample(content["schema"].(map[string]any)), status
		}
	}
	t.Fatalf("%s has no answer: %v", route, slices.Collect(maps.Keys(responses)))
	return nil, 0
}

func (d openAPIDocument) sample(schema map[string]any) any {
	if ref, ok := schema["$ref"].(string); ok {
		return d.sample(d.at(strings.Split(strings.TrimPrefix(ref, "#/"), "/")...).(map[string]any))
	}
	if enum, ok := schema["enum"].([]any); ok {
		return enum[0]
	}
	kind, _ := schema["type"].(string)
	if kinds, ok := schema["type"].([]any); ok {
		kind = kinds[0].(string)
	}
	switch kind {
	case "object":
		object := map[string]any{}
		for name, property := range schema["properties"].(map[string]any) {
			object[name] = d.sample(property.(map[string]any))
		}
		return object
	case "array":
		return []any{d.sample(schema["items"].(map[string]any))}
	case "integer":
		return 7.0
	case "number":
		return 1.5
	case "boolean":
		return true
	}
	if schema["format"] == "date-time" {
		return "2026-01-02T03:04:05Z"
	}
	if examples, ok := schema["examples"].([]any); ok {
		return examples[0]
	}
	return "text"
}
