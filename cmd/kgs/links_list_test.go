package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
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
		{"links list --tag y --tag x --order visits --total", `VISITS.*bbb +0 .*with bots.*1 of 1 link`, false},
		{"links list --order people", `without bots`, false},
		{"links stats aaa", `include bots; without bots: 0 visits`, false},
		{"links list --state active --search example --created-since 2020-01-01T00:00:00Z --total", `aaa.*1 of 1 link`, false},
		{"links list --search aaa", `\naaa .*exact key: aaa leads to https://a.example/\n$`, false},
		{"links list --query bbb", `exact key: bbb`, false},
		{"links list --search aa", `active\n$`, false},
		{"links list --order oldest", `want newest`, true},
		{"tags rename x z", `add --yes`, true},
		{"tags rename x z --yes", `changed 2 links`, false},
		{"tags delete y --yes", `changed 1 link`, false},
		{"links bulk-update aaa nope --add-tag w", `nothing was changed: there is no link nope`, true},
		{"links bulk-update aaa --add-tag w", `changed 1 link`, false},
		{"links bulk-update aaa --add-tag w", `1 key had nothing to change`, false},
		{"tags list", `LINKS\nw +1\nz +2\n$`, false},
		{"links bulk-update --all --yes", `nothing to change`, true},
		{"links bulk-update --search= --ttl 1h --yes", `--search is empty`, true},
		{"links bulk-update --tag z --ttl 1h --yes", `changed 1 link.*1 link cannot be changed.*bbb`, true},
		{"links update aaa --title t --if-version 0", `has version 3, not 0`, true},
		{"links update aaa --title t --if-version 3", `version +4`, false},
		{"links update aaa --max-visits 5", `visits left +5`, false},
	} {
		got := kgs.Run(t, "", strings.Fields(c.args)...)
		if (got.Code != cli.ExitOK) != c.fails ||
			!regexp.MustCompile("(?s)"+c.want).MatchString(got.Stdout+got.Stderr) {
			t.Errorf("%s: got %+v, want a failure: %t and output that matches %s",
				c.args, got, c.fails, c.want)
		}
	}
	if got := kgs.Run(t, "", "links", "export").Want(t, cli.ExitOK); !strings.Contains(got.Stdout, "aaa") ||
		strings.Contains(got.Stdout, "version") ||
		strings.Contains(got.Stdout, "visits_left") {
		t.Errorf(`earlier builds cannot import %+v; want "aaa", no "version" and no "visits_left" in Stdout`,
			got)
	}
}

// The table shows for each link the state by which the node finds it, after the columns of earlier releases.
func TestListShowsStates(t *testing.T) {
	url := oneNode(t)
	t.Setenv("KGS_ADDR", url)
	run := func(args string) string {
		t.Helper()
		got := kgs.Run(t, "", strings.Fields(args)...)
		if got.Code != cli.ExitOK {
			t.Fatalf("%s: got %+v, want Code = %v", args, got, cli.ExitOK)
		}
		return got.Stdout
	}

	links := []struct{ key, flags, state string }{
		{"open", "--ttl 24h --max-visits 2", "active"},
		{"soon", "--not-before 2999-01-01", "scheduled"},
		{"halted", "", "paused"},
		{"halted-soon", "--not-before 2999-01-01", "paused"},
		{"over", "--ttl 1ms", "expired"},
		{"halted-over", "", "expired"},
		{"once", "--max-visits 1", "used_up"},
		{"once-soon", "--max-visits 1", "scheduled"},
	}
	for _, link := range links {
		run("links create https://example.com/ --title T --alias " + link.key + " " + link.flags)
	}
	for _, key := range []string{"open", "once", "once-soon"} {
		request := httptest.NewRequest("GET", url+"/"+key, nil)
		request.Header.Set("User-Agent", "curl/8")
		response, err := http.DefaultTransport.RoundTrip(request)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
	}
	run("links pause halted halted-soon halted-over")
	run("links update halted-over --ttl 1ms")
	run("links update once-soon --not-before 2999-01-01")

	for _, link := range links {
		want := regexp.MustCompile(`(?m)\AKEY +URL +CREATED +TAGS +TITLE +STATE\n(.*\n)*` + link.key + ` +https:.* T +` + link.state + `$`)
		check.Until(t, check.Patience, func() (bool, string) {
			got := run("links list --state " + link.state)
			return want.MatchString(got), fmt.Sprintf("got\n%s\nwant %s in the state %s", got, link.key, link.state)
		})
	}
	if got := run("links get over"); !regexp.MustCompile(`\nstate +expired\n$`).MatchString(got) {
		t.Errorf("links get printed\n%s\nwant the state expired", got)
	}
}

var noDomains = clitest.Answer(200, `{"domains":[]}`)

// Only the table asks for the newest first, and it also works if the cluster cannot sort.
func TestDefaultOrderOfLists(t *testing.T) {
	for _, code := range []string{"disk_full", "invalid_request"} {
		t.Setenv("KGS_ADDR", clitest.API(t, map[string]http.HandlerFunc{"GET /v1/domains": noDomains, "GET /v1/links": func(w http.ResponseWriter, r *http.Request) {
			if r.FormValue("order") == "newest" {
				clitest.Answer(400, `{"code":"`+code+`"}`)(w, r)
			} else {
				clitest.Answer(200, `{"links":[{"key":"abc"}]}`)(w, r)
			}
		}}))
		for _, format := range []string{"table", "json"} {
			got := kgs.Run(t, "", "links", "list", "--format", format).Want(t, cli.ExitOK)
			if !strings.Contains(got.Stdout, "abc") ||
				strings.Contains(got.Stderr, "ordered by key") != (format == "table") {
				t.Errorf("%s, %s: got %+v, want abc in Stdout, and a note on the order only for a table",
					code, format, got)
			}
		}
	}
}

// TestPages: list and export read all pages, including short ones.
func TestPages(t *testing.T) {
	pages := map[string]string{ // cursor -> keys and next cursor
		"":   "a b > c1",
		"c1": "> c2",
		"c2": "c >",
	}
	var asked []string
	counted := clitest.Answer(200, `{"next_cursor":null}`)
	url := clitest.API(t, map[string]http.HandlerFunc{"GET /v1/domains": noDomains, "GET /v1/visits/wait": counted, "GET /v1/links": func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		asked = append(asked, query.Get("limit")+"/"+query.Get("tag"))
		keys, next, _ := strings.Cut(pages[query.Get("cursor")], ">")
		page := client.LinkPage{NextCursor: strings.TrimSpace(next), Links: []client.Link{}}
		for key := range strings.FieldsSeq(keys) {
			page.Links = append(page.Links, client.Link{Key: key, URL: "http://" + key, TotalVisits: new(0)})
		}
		json.NewEncoder(w).Encode(page)
	}})
	list := kgs.Run(t, "", "links", "list", "--limit", "2500", "--tag", "t", "--addr", url)
	if list.Code != cli.ExitOK ||
		strings.Join(strings.Fields(clitest.Column(strings.ReplaceAll(list.Stdout, " ", "\t"), 0)), " ") != "KEY a b c" {
		t.Errorf("list: %+v", list)
	}
	if want := "[1000/t 1000/t 1000/t]"; fmt.Sprint(asked) != want {
		t.Errorf("asked for %v, want %q", asked, want)
	}
	some := kgs.Run(t, "", "links", "list", "--limit", "2", "--addr", url).Want(t, cli.ExitOK)
	if !strings.Contains(some.Stderr, "--cursor c1") || strings.Count(some.Stdout, "\n") != 3 {
		t.Errorf("list --limit 2: %+v", some)
	}
	export := kgs.Run(t, "", "links", "export", "--addr", url)
	var keys string
	for line := range strings.Lines(export.Stdout) {
		var link client.Link
		if err := json.Unmarshal([]byte(line), &link); err != nil {
			t.Fatal(err)
		}
		keys += link.Key
	}
	if export.Code != cli.ExitOK || keys != "abc" || export.Stderr != "exported 3 links\n" {
		t.Errorf(`export: got %q, %+v; want export.Code = %v, keys = "abc" and export.Stderr = %q`,
			keys, export, cli.ExitOK, "exported 3 links\n")
	}
}
