package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
)

func TestVisitsCommands(t *testing.T) {
	var seen clitest.Buffer
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/domains" {
			fmt.Fprint(&seen, r.Method, " ", r.URL)
		}
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("X-Kgs-Node", "n1")
		fmt.Fprint(w, `{"deleted":2,"interval":"day","visits":2,"tz":"Asia/Tokyo","periods":[{"start":"2027-01-31T00:00:00+09:00","visits":2}],
			"all_time":{"countries":[{"name":"DE","visits":1}]},"details":{"inexact":["referrer"],"countries":[{"name":"JP","visits":1}],"referrers":[{"name":"direct","visits":1}]},
			"links":[{"key":"k","domain":"a.example","title":"=1","visits":2,"approximate":1}],"unranked":7}`)
	}))
	defer node.Close()
	t.Setenv("TZ", "Asia/Tokyo")
	for _, tt := range []struct{ args, request, output string }{
		{"show --tag go --last 7 --domain *", "GET /v1/visits?bots=exclude&domain=%2A&interval=day&last=7&tag=go&tz=Asia%2FTokyo", "2027-01-31 2 total 2"},
		{"show a.example/k --by hour --bots", "GET /v1/links/k/visits?bots=include&domain=a.example&interval=hour&tz=Asia%2FTokyo", "2027-01-31 00:00 +09:00 2"},
		{"show --unknown --csv --since 2027-01-31", "GET /v1/visits/unknown?interval=day&since=2027-01-31T00%3A00%3A00Z", "day,visits 2027-01-31,2"},
		{"show --json --since 2027-01-31 --tz local --bots=false", "GET /v1/visits?bots=exclude&interval=day&since=2027-01-30T15%3A00%3A00Z&tz=Asia%2FTokyo", "Tokyo"},
		{"show --by country --csv", "GET /v1/visits", "country,visits DE,1"},
		{"show --by country --last 3", "GET /v1/visits?last=3", "JP 1"},
		{"show --by referrer --csv", "GET /v1/visits", "referrer,direct,1,"},
		{"show --by referrer", "GET /v1/visits", "not every referrer had room"},
		{"show --by country", "GET /v1/visits", "all time, without bots"},
		{"top --tz UTC", "GET /v1/visits/top?bots=exclude&limit=10", "links with up to 7 visits may be missing"},
		{"links --csv --tz UTC", "GET /v1/visits/links?bots=exclude&limit=1000", "k,a.example,,,'=1,,2,0,1,"},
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
