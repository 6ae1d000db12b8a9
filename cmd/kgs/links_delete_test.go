package main

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestLinksDeleteByFilter(t *testing.T) {
	url := api(t, map[string]http.HandlerFunc{"POST /v1/links/bulk/delete": func(w http.ResponseWriter, r *http.Request) {
		switch body, _ := io.ReadAll(r.Body); string(body) {
		case `{"tag":"x","expired":true}`, `{"all":true}`:
			answers(200, `{"count":2,"skipped":1,"next_cursor":"YQ"}`)(w, r)
		case `{"tag":"x","expired":true,"cursor":"YQ"}`, `{"q":"x","dry_run":true}`:
			answers(200, `{"count":3,"skipped":0,"next_cursor":null}`)(w, r)
		case `{"all":true,"cursor":"YQ"}`:
			answers(401, `{"code":"unauthorized"}`)(w, r)
		default:
			t.Errorf("sent %s", body)
		}
	}})
	for _, c := range []struct {
		args, want string
		ok         bool
	}{
		{"--tag x --expired --yes", "deleted 5 links, but not 1 of other owners\n", true},
		{"--tag x --expired --yes --cursor YQ", "deleted 3 links\n", true},
		{"--query x --dry-run --yes", "would delete 3 links\n", true},
		{"--all -y", "to continue, add --cursor YQ\n", false},
		{"--tag x", "add --yes", false},
		{"--yes", "want KEY", false},
		{"--all --tag x --yes", "want KEY", false},
		{"--tag= --expired --yes", "--tag is empty", false},
		{"--tag x --tag y --yes", "only once", false},
		{"abc --dry-run", "cannot be combined", false},
	} {
		got := kgs(t, "y\n", append([]string{"links", "delete", "--addr", url}, strings.Fields(c.args)...)...)
		if (got.code == exitDone) != c.ok || got.stdout != "" || !strings.Contains(got.stderr, c.want) {
			t.Errorf("%s: %+v", c.args, got)
		}
	}
}
