package main

import (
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
	for _, to := range []string{"csv", "jsonl"} {
		file := do("", "links export --to "+to, "exported 2 links")
		do(file, "links import -", "go.example/abc\thttps://second.example/")
	}
	for name, want := range map[string]string{"abc": "https://first.example/", "go.example/abc": "https://second.example/", "go.example/nope": ""} {
		if got, err := c.InDomain(client.AllDomains).Resolve(t.Context(), name); got != want || client.HasCode(err, client.CodeLinkNotFound) != (want == "") {
			t.Errorf("%s leads to %q: %v", name, got, err)
		}
	}
	do("https://third.example/", "links import - --domain go.example", "go.example/")
	do("", "domains delete go.example", "has links (2)")
	do("", "links delete --all --yes --domain go.example", "deleted 2 links")
	do("", "domains delete go.example", "deleted")
	do("", "links get abc", "first.example")
}
