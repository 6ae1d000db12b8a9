package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
)

func TestVisitsCommands(t *testing.T) {
	var seen clitest.Buffer
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/domains" {
			fmt.Fprint(&seen, r.Method, " ", r.URL)
		}
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("X-Kgs-Node", "n1")
		fmt.Fprint(w, `{"deleted":2,"interval":"day","visits":2,"periods":[{"start":"2027-01-31T00:00:00Z","visits":2}],"all_time":{"countries":[{"name":"DE","visits":1}]}}`)
	}))
	defer node.Close()
	for _, tt := range []struct{ args, request, output string }{
		{"show --tag go --last 7 --domain *", "GET /v1/visits?domain=%2A&interval=day&last=7&tag=go", "2027-01-31 2 total 2"},
		{"show a.example/k --by hour", "GET /v1/links/k/visits?domain=a.example&interval=hour", "2027-01-31 00:00 UTC 2"},
		{"show --unknown --csv --since 2027-01-31", "GET /v1/visits/unknown?interval=day&since=2027-01-31T00%3A00%3A00Z", "day,visits 2027-01-31,2"},
		{"show --by country --csv", "GET /v1/visits", "country,visits DE,1"},
		{"delete k", "DELETE /v1/links/k/visits", "deleted 2 visits"},
		{"delete", "", "either one KEY"},
		{"show k --unknown", "", "only one of"},
		{"show --tag=", "", "--tag is empty"},
		{"show --by country --last 3", "", "for all time"},
		{"show --since yesterday", "", "want a date"},
	} {
		var out clitest.Buffer
		before := len(seen.String())
		kgs.RunIO(t.Context(), strings.Fields("visits "+tt.args+" --addr "+node.URL), nil, &out, &out)
		if request := seen.String()[before:]; request != tt.request || !strings.Contains(strings.Join(strings.Fields(out.String()), " "), tt.output) {
			t.Errorf("%s: %s\n%s", tt.args, request, &out)
		}
	}
}
