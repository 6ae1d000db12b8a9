package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// visitAt counts visits at a time on 31 December 1999 in UTC, the day before the clock of a test starts.
func (n *listedNode) visitAt(clock, key, agent, referrer string, visits int) {
	at, _ := time.Parse(time.DateTime, "1999-12-31 "+clock+":00")
	header := http.Header{"User-Agent": {strings.TrimPrefix(agent, "User-Agent: ")}, "Referer": {referrer}}
	for range visits {
		n.s.visits.Count(key, header, "JP", at)
	}
}

func TestReportsOfARange(t *testing.T) {
	t.Parallel()
	withListedNode(t, func(t *testing.T, n *listedNode) {
		n.visitAt("14:59", "a", firefox, "", 1) // the last minute of the year in Tokyo
		n.visitAt("15:00", "a", firefox, "https://-1.example/", 2)
		n.visitAt("18:15", "d", firefox, "", 4) // the first in Kathmandu
		n.visitAt("18:15", "a", googlebot, "", 8)
		for target, want := range map[string]string{
			"/v1/visits?tz=Asia/Tokyo&last=2&format=csv":                  "day,visits\n1999-12-31,1\n2000-01-01,14\n",
			"/v1/visits?tz=Asia/Kathmandu&last=2&bots=exclude&format=csv": "day,visits\n1999-12-31,3\n2000-01-01,4\n",
			"/v1/visits?tz=%2B09:00&last=1&bots=exclude&tag=x":            `"since":"2000-01-01T00:00:00+09:00","before":"2000-01-02T00:00:00+09:00","tz":"+09:00","bots":8,"without_bots":true,"details"`,
			"/v1/links/a/visits?before=2000-01-01T00:00:00%2B09:00":       `"day","visits":1,`,
			"/v1/links/a/visits?last=2":                                   `"visits":3,"countries":[{"name":"JP","visits":3}],"referrers":[{"name":"-1.example","visits":2},{"name":"direct","visits":1}]`,
			"/v1/links/a/visits?last=1":                                   `"visits":0,"countries":[],"referrers":[]`,
			"/v1/visits?last=2&format=csv&table=details":                  "referrer,direct,5,1999-12-31T00:00:00Z,2000-01-02T00:00:00Z\nreferrer,'-1.example,2,",
			"/v1/visits/top?limit=1":                                      `{"links":[{"key":"d",`,
			"/v1/visits/top?limit=1&bots=include":                         `"visits":11,"bots":8,"all_time":11,"first_visit":"1999-12-31T14:45:00Z","last_visit":"1999-12-31T18:15:00Z"}]`,
			"/v1/visits/links?tag=x&tz=Asia/Tokyo":                        `"first_visit":"1999-12-31T23:45:00+09:00","last_visit":"2000-01-01T00:00:00+09:00"}`,
			"/v1/visits/links?tag=x&since=1999-12-31T15:00:00Z":           `"first_visit":"1999-12-31T15:00:00Z","last_visit":"1999-12-31T15:00:00Z"}`,
			"/v1/visits/links?visited=true&last=1":                        `"all_time":4}]`,
			"/v1/visits/reach?tag=x":                                      `{"visited":1,"links":2,"counted_until":"`,
			"/v1/visits/top?last=1":                                       `{"links":[],`,
			"/v1/links?order=people&limit=1&include=people":               `"total_visits":4,"people_visits":4`,
		} {
			n.wantVisits("GET "+target, want)
		}
		for target := range strings.FieldsSeq("?tz=Tokyo ?tz= ?tz=+09:00 ?bots=no /top?limit=0 /top?format=csv /links?cursor=! /links?title= /links?visited=1 /reach /wait?cursor=1 /wait?cursor=1:2x /links?format=csv&limit=1") {
			n.send("GET", "/v1/visits"+target, "").wantProblem(400, "invalid_request")
		}

		n.send("POST", "/v1/domains", `{"name":"go.example"}`).wantStatus(201)
		n.send("POST", "/v1/links?domain=go.example", `{"url":"https://target.example/","alias":"a","title":"=1+1","tags":["x"]}`).wantStatus(201)
		n.visitAt("12:00", "~go.example/a", firefox, "", 1)
		var token client.Token
		if err := json.Unmarshal(n.send("POST", "/v1/tokens", `{"role":"read","domain":"go.example"}`).wantStatus(201).Body.Bytes(), &token); err != nil {
			t.Fatal(err)
		}
		n.reconfigure(func(c *Config) { c.Auth = true })
		limited := "Authorization: Bearer " + token.Text
		n.wantVisits("GET /v1/visits/top?domain=*&tag=x&limit=1", `{"links":[{"key":"a","domain":"go.example",`, limited)
		n.wantVisits("GET /v1/visits/links?domain=*&format=csv", "since,before,first_visit,last_visit\na,go.example,", limited)
		n.wantVisits("GET /v1/visits/links?format=csv", ",https://target.example/,'=1+1,x,1,0,0,1,1999-12-03T00:00:00Z,2000-01-02T00:00:00Z,1999-12-31T12:00:00Z,1999-12-31T12:00:00Z\n", limited)
		n.wantVisits("GET /v1/visits/links?domain=default", "wrong_domain", limited)
	})
}

func TestAFileOfLinksHasAllPages(t *testing.T) {
	t.Parallel()
	withListedNode(t, func(t *testing.T, n *listedNode) {
		const links = 1001
		var lines strings.Builder
		for i := range links {
			fmt.Fprintf(&lines, `{"url":"https://target.example/","alias":"k%d","tags":["many"]}`+"\n", i)
		}
		send(t, n.s, "POST", "/v1/links/batch", lines.String(), "Content-Type: application/x-ndjson").wantStatus(200)
		if got := strings.Count(n.send("GET", "/v1/visits/links?tag=many&format=csv", "").wantStatus(200).Body.String(), "\n"); got != 1+links {
			t.Errorf("got %d lines, want %d", got, 1+links)
		}
	})
}
