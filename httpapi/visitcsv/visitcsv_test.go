package visitcsv

import (
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

var (
	since  = time.Date(2026, 1, 2, 0, 0, 0, 0, time.FixedZone("", 9*3600))
	before = since.AddDate(0, 0, 1)
)

const covered = ",2026-01-02T00:00:00+09:00,2026-01-03T00:00:00+09:00\n"

func TestDetails(t *testing.T) {
	d := client.VisitDetails{
		Since:     since,
		Before:    before,
		Countries: []client.NamedVisits{{Name: "DE", Visits: 1}},
		Referrers: []client.NamedVisits{{Name: "=1+1", Visits: 2}, {Name: "a,b", Visits: 3}},
		Browsers:  []client.NamedVisits{{Name: "Firefox", Visits: 4}},
		Systems:   []client.NamedVisits{{Name: "Linux", Visits: 5}},
	}
	want := "kind,name,visits,since,before\n" + "country,DE,1" + covered + "referrer,'=1+1,2" + covered + `referrer,"a,b",3` + covered +
		"browser,Firefox,4" + covered + "system,Linux,5" + covered
	if got := string(Details(d, Kinds...)); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestLinksHaveNoFormulas(t *testing.T) {
	page := client.VisitedLinks{
		Since:  since,
		Before: before,
		Links: []client.VisitedLink{{
			Key:         "-k",
			Domain:      "go.example",
			ShortURL:    "https://go.example/-k",
			URL:         "https://a.example/;=1",
			Title:       "@t",
			Tags:        []string{"+a", "=b"},
			Visits:      1,
			Bots:        2,
			Approximate: 3,
			AllTime:     4,
		}},
	}
	want := "'-k,go.example,https://go.example/-k,\"https://a.example/; '=1\",'@t,\"'+a;'=b\",1,2,3,4" +
		strings.TrimSuffix(covered, "\n") + ",,\n"
	if got := string(Links(page)); got != want || strings.Count(got, ",") != strings.Count(LinksHeader, ",") {
		t.Errorf("got\n%s%swant\n%s", LinksHeader, got, want)
	}
}
