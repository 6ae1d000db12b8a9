package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestVisitsCommands(t *testing.T) {
	var seen clitest.Buffer
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("X-Kgs-Node", "n1")
		switch r.URL.Path {
		case "/v1/domains":
		case "/v1/visits/wait":
			fmt.Fprint(&seen, "wait, ")
		case "/v1/visits/reach":
			fmt.Fprint(w, `{"visited":10012,"links":200000}`)
			return
		default:
			fmt.Fprint(&seen, r.Method, " ", r.URL)
		}
		fmt.Fprint(w, `{"deleted":2,"interval":"day","visits":2,"tz":"Asia/Tokyo","periods":[{"start":"2027-01-31T00:00:00+09:00","visits":2}],
			"all_time":{"countries":[{"name":"DE","visits":1}]},"details":{"inexact":["referrer"],"countries":[{"name":"JP","visits":1}],"referrers":[{"name":"direct","visits":1}]},
			"links":[{"key":"k","domain":"a.example","title":"=1","visits":2,"approximate":1}],"unranked":7}`)
	}))
	defer node.Close()
	t.Setenv("TZ", "Asia/Tokyo")
	for _, tt := range []struct{ args, request, output string }{
		{"show --tag go --last 7 --domain *", "wait, GET /v1/visits?bots=exclude&domain=%2A&interval=day&last=7&tag=go&tz=Asia%2FTokyo", "2027-01-31 2 total 2"},
		{"show a.example/k --by hour --bots", "GET /v1/links/k/visits?bots=include&domain=a.example&interval=hour&tz=Asia%2FTokyo", "2027-01-31 00:00 +09:00 2"},
		{"show --unknown --csv --since 2027-01-31", "GET /v1/visits/unknown?bots=exclude&interval=day&since=2027-01-30T15%3A00%3A00Z&tz=Asia%2FTokyo", "day,visits 2027-01-31,2"},
		{"show --json --since 2027-01-31", "wait, GET /v1/visits?bots=exclude&interval=day&since=2027-01-30T15%3A00%3A00Z&tz=Asia%2FTokyo", "Tokyo"},
		{"show --by country --csv", "wait, GET /v1/visits?bots=exclude", "country,visits DE,1"},
		{"show --by country --last 3", "wait, GET /v1/visits?bots=exclude&last=3", "JP 1"},
		{"show --by referrer --csv", "wait, GET /v1/visits?bots=exclude", "referrer,direct,1,"},
		{"show --by referrer", "wait, GET /v1/visits?bots=exclude", "not every referrer had room"},
		{"show --by country", "wait, GET /v1/visits?bots=exclude", "all time, without bots"},
		{"top --tz UTC", "wait, GET /v1/visits/top?bots=exclude&limit=10", "links with up to 7 visits may be missing"},
		{"links --csv --tz UTC", "wait, GET /v1/visits/links?bots=exclude&limit=1000", "k,a.example,,,'=1,,2,0,1,"},
		{"show --tag go --tz UTC", "wait, GET /v1/visits?bots=exclude&interval=day&tag=go", "10,012 of 200,000 links were visited"},
		{"links --title r1 --visited=false --tz UTC", "wait, GET /v1/visits/links?bots=exclude&limit=1000&title=r1&visited=false", "TITLE FIRST VISIT LAST VISIT"},
		{"links --title=", "", "the title is empty"},
		{"delete k", "DELETE /v1/links/k/visits", "deleted 2 visits"},
		{"delete", "", "either one KEY"},
		{"show k --unknown", "", "only one of"},
		{"show --tag=", "", "--tag is empty"},
		{"show --by country --bots", "", "leave out --bots"},
		{"top --tz Tokyo", "", "want a time zone"},
		{"show --since yesterday", "", "want a date"},
	} {
		var out clitest.Buffer
		before := len(seen.String())
		code := kgs.RunIO(t.Context(), strings.Fields("visits "+tt.args+" --addr "+node.URL), nil, &out, &out)
		want := cli.ExitOK
		if tt.request == "" {
			want = cli.ExitLocal
		}
		if code != want {
			t.Errorf("%s: got exit code %d, want %d", tt.args, code, want)
		}
		if request := seen.String()[before:]; request != tt.request ||
			!strings.Contains(strings.Join(strings.Fields(out.String()), " "), tt.output) {
			t.Errorf("%s: got the request %s, want %s and %q in:\n%s",
				tt.args, request, tt.request, tt.output, &out)
		}
	}
}

func TestOnlyAnExportGoesOnWithoutTheLatestVisits(t *testing.T) {
	url := clitest.API(t, map[string]http.HandlerFunc{
		"GET /v1/domains":     clitest.Answer(200, `{"domains":[]}`),
		"GET /v1/visits/wait": clitest.Answer(503, `{"status":503,"code":"disk_full","title":"Too little disk space"}`),
		"GET /v1/links":       clitest.Answer(200, `{"links":[{"key":"kept"}],"next_cursor":null}`),
	})

	kgs.Run(t, "", "links", "export", "--addr", url).Want(t, cli.ExitServer, `"key":"kept"`, "total_visits may be short", "disk space")
	for _, command := range []string{"visits show --tag go", "visits links", "visits top", "links list --visited"} {
		kgs.Run(t, "", strings.Fields(command+" --addr "+url)...).Want(t, cli.ExitServer, "waiting for the latest visits")
	}
}

func TestOnlyAMissingRouteForTheWaitMeansAnOlderNode(t *testing.T) {
	for code, isOlder := range map[string]bool{"not_found": true, "domain_not_found": false} {
		url := clitest.API(t, map[string]http.HandlerFunc{
			"GET /v1/visits/wait": clitest.Answer(404, `{"status":404,"code":"`+code+`"}`),
		})

		got := kgs.Run(t, "", "visits", "show", "--domain", "a.example", "--addr", url)
		check.Equal(t, strings.Contains(got.Stderr, "until all nodes are upgraded"), isOlder)
	}
}

func TestATitleChoosesOneRecipient(t *testing.T) {
	t.Setenv("KGS_ADDR", oneNode(t))
	rows := "alias,url,title,tags\none,https://example.com/,r12,spring\ntwo,https://example.com/,r120,spring\nthree,https://example.com/,r12,autumn\n"
	kgs.Run(t, rows, "links", "import", "-").Want(t, cli.ExitOK)

	wantRun(t, cli.ExitOK, "links list --title r12 --total", "2 of 2 links")
	wantRun(t, cli.ExitOK, "links export --title r12 --tag spring --visited=false", `"key":"one"`, "exported 1 link")
	wantRun(t, cli.ExitLocal, "links export --tag=", "--tag is empty")
	wantRun(t, cli.ExitLocal, "links delete --tag spring --title= --yes", "the title is empty")
	wantRun(t, cli.ExitOK, "links delete --visited --yes", "deleted 0 links")
	wantRun(t, cli.ExitOK, "links delete --title r12 --yes", "deleted 2 links")
	wantRun(t, cli.ExitOK, "links export", `"key":"two"`, "exported 1 link")
}
