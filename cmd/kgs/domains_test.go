package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func TestDomains(t *testing.T) {
	addr := oneNode(t)
	c := clitest.NewClient(t, addr)
	do := func(stdin, line, want string) string {
		t.Helper()
		got := kgs.Run(t, stdin, append(strings.Fields(line), "--addr", addr)...)
		if !strings.Contains(got.Stdout+got.Stderr, want) {
			t.Fatalf("%s: want %q: %+v", line, want, got)
		}
		return got.Stdout
	}
	do("", "domains add Go.Example --unknown-key-url https://lost.example/", "go.example")
	do("", "links create https://first.example/ --alias abc", "abc")
	do("", "links create https://second.example/ --alias abc --domain go.example", "http://go.example:")
	do("", "links list", "go.example/abc")
	do("", "links get go.example/abc", "second.example")
	do("", "links get go.example/abc --domain Go.Example", "second.example")
	do("", "links get default/abc --domain go.example", "link_not_found")
	do("", "links delete abc --domain=", "want one domain")
	byURL := "http://go.example/abc/?utm=x"
	for _, command := range []string{"links get", "links update --title t"} {
		do("", command+" "+byURL, "second.example")
		do("", command+" "+addr+"/abc+", "first.example")
	}
	do("", "links stats "+byURL, "visits")
	do("", "visits show "+byURL, "total")
	do("", "visits delete "+byURL, "deleted")
	do("", "keys inspect go.example/abcdef/ --json", `"key":"abcdef"`)
	do("", "links get "+byURL+" --domain default", "leave out --domain")
	do("", "links get https://proxy.example/abc", "does not know the host")
	do("", "links delete abc https://proxy.example/abc", "give only the key abc")
	do("", "links bulk-update --add-tag t "+byURL+" "+addr+"/abc", "changed 2 links")
	const more = "not included: 1 more link in other domains (go.example); add --domain '*'"
	for _, command := range []string{"links list --tag t --json", "links delete --tag t --dry-run", "links bulk-update --all --add-tag u --yes", "tags rename t v --dry-run", "tags delete t --yes"} {
		do("", command, more)
	}
	do("", "tags list", "1 more tag in other domains")
	for _, command := range []string{"links list --tag u --json", "links delete --tag u --dry-run", "links delete --all --dry-run --domain default"} {
		if got, want := kgs.Run(t, "", append(strings.Fields(command), "--addr", addr)...), "other domains"; strings.Contains(got.Stderr, want) {
			t.Errorf("%s: got %+v, want no %q in Stderr", command, got, want)
		}
	}
	for _, to := range []string{"csv", "jsonl"} {
		file := do("", "links export --to "+to, "exported 2 links")
		do(file, "links import -", "go.example/abc\thttps://second.example/")
	}
	for name, want := range map[string]string{"abc": "https://first.example/", "go.example/abc": "https://second.example/", "go.example/nope": ""} {
		if got, err := c.InDomain(client.AllDomains).Resolve(t.Context(), name); got != want ||
			client.HasCode(err, client.CodeLinkNotFound) != (want == "") {
			t.Errorf("%s leads to %q: %v", name, got, err)
		}
	}
	do("https://third.example/", "links import - --domain go.example", "go.example/")
	do("", "domains delete go.example", "has links (2)")
	do("", "links delete --all --yes --domain go.example", "deleted 2 links")
	do("", "domains delete go.example", "deleted")
	do("", "links get abc", "first.example")
}

func TestEverydayAliases(t *testing.T) {
	addr := oneNode(t)
	do := func(stdin, line string, wants ...string) {
		t.Helper()
		got := kgs.Run(t, stdin, append(strings.Fields(line), "--addr", addr)...)
		said := strings.Join(strings.Fields(got.Stdout+got.Stderr), " ")
		for _, want := range wants {
			if !strings.Contains(said, want) {
				t.Fatalf("%s says %q, want %q", line, said, want)
			}
		}
	}

	const file = "shortCode,longUrl\nhelp,https://a.example/\ndocs,https://b.example/\nHealth,https://c.example/\n"
	const first = `line 3: invalid_alias: "docs" is reserved`
	const all = "2 short codes are reserved words: docs (line 3), Health (line 4)"
	do(file, "links import - --keep-codes --dry-run", first, all, "would import 1, refuse 2")
	do(file, "links import - --dry-run", "would import 3, refuse 0")
	do(file, "links import - --keep-codes", first, all, "imported 1, refused 2")

	do("", "keyspace create readable --alphabet base58 --length 5 --prefix r-", "readable")
	do("", "domains update default --keyspace readable --try-lower-case", "KEYSPACE LOWER CASE", "readable tried")
	do("", "domains add go.example --keyspace readable", "readable -")
	do("", "domains update default --root-url https://a.example/", "readable tried")
	do("", "links create https://d.example/", "/r-")
	do("https://e.example/", "links import - --domain go.example", "go.example/r-")
	if got, err := clitest.NewClient(t, addr).Resolve(t.Context(), "HELP"); got != "https://a.example/" {
		t.Errorf("HELP leads to %q, %v; want the target of help", got, err)
	}

	do("", "domains update default --try-lower-case=false", "readable -")
	do("", "domains update default --try-lower-case=maybe", "want true or false")
	do("", "domains update default --keyspace nope", "keyspace_not_found")
	do("", "domains update default --keyspace=", "is empty")
	do("", "domains update default --keyspace default", "https://a.example/ - - - - - -")
}

func TestDomainSettingsAtAnOldNode(t *testing.T) {
	for field, line := range map[string]string{
		"try_lower_case": "domains update default --try-lower-case",
		"keyspace":       "domains add go.example --keyspace readable",
	} {
		refusal := `{"status":400,"code":"invalid_request","detail":"unknown field \"` + field + `\""}`
		url := clitest.API(t, map[string]http.HandlerFunc{"/": clitest.Answer(400, refusal)})
		got := kgs.Run(t, "", append(strings.Fields(line), "--addr", url)...)
		clitest.CheckOneLine(t, got.Stderr, "upgrade_pending", "upgrade all nodes first")
	}
}
