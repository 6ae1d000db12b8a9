package main

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
)

func TestListsTagsAndBulkUpdates(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	for _, c := range []struct {
		args, want string
		fails      bool
	}{
		{"links create https://a.example/ --alias aaa --tag x", "", false},
		{"links create https://b.example/ --alias bbb --tag x --tag y --not-before 2999-01-01T00:00:00Z", "", false},
		{"links list --total", `aaa.*2 of 2 links`, false},
		{"links list --tag y --tag x --order visits --total", `VISITS.*bbb +0 .*1 of 1 link`, false},
		{"links list --state active --search example --created-since 2020-01-01T00:00:00Z --total", `aaa.*1 of 1 link`, false},
		{"links list --order oldest", `want newest`, true},
		{"tags rename x z", `add --yes`, true},
		{"tags rename x z --yes", `changed 2 links`, false},
		{"tags delete y --yes", `changed 1 link`, false},
		{"links bulk-update aaa nope --add-tag w", `changed 1 link\n1 key had no link`, false},
		{"tags list", `LINKS\nw +1\nz +2\n$`, false},
		{"links bulk-update --all --yes", `nothing to change`, true},
		{"links bulk-update --search= --ttl 1h --yes", `--search is empty`, true},
		{"links bulk-update --tag z --ttl 1h --yes", `changed 1 link.*1 link cannot be changed.*bbb`, true},
		{"links update aaa --title t --if-version 0", `has version 3, not 0`, true},
		{"links update aaa --title t --if-version 3", `version +4`, false},
	} {
		got := kgs(t, "", strings.Fields(c.args)...)
		if (got.code != exitDone) != c.fails || !regexp.MustCompile("(?s)"+c.want).MatchString(got.stdout+got.stderr) {
			t.Errorf("%s: %+v", c.args, got)
		}
	}
	if got := kgs(t, "", "links", "export"); !strings.Contains(got.stdout, "aaa") || strings.Contains(got.stdout, "version") {
		t.Errorf("earlier builds cannot import %+v", got)
	}
}

// Only the table asks for the newest first, and it also works during an upgrade.
func TestDefaultOrderOfLists(t *testing.T) {
	for _, code := range []string{"upgrade_pending", "invalid_request"} {
		t.Setenv("KGS_ADDR", api(t, map[string]http.HandlerFunc{"GET /v1/links": func(w http.ResponseWriter, r *http.Request) {
			if r.FormValue("order") == "newest" {
				answers(400, `{"code":"`+code+`"}`)(w, r)
			} else {
				answers(200, `{"links":[{"key":"abc"}]}`)(w, r)
			}
		}}))
		for _, format := range []string{"table", "json"} {
			got := kgs(t, "", "links", "list", "--format", format)
			if !strings.Contains(got.stdout, "abc") || strings.Contains(got.stderr, "ordered by key") != (format == "table") {
				t.Errorf("%s, %s: %+v", code, format, got)
			}
		}
	}
}
