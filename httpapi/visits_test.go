package httpapi

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
	"github.com/kgs-cluster/kgs/test/support/check"
)

const (
	firefox   = "User-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0"
	googlebot = "User-Agent: Mozilla/5.0 (compatible; Googlebot/2.1; +http://www.google.com/bot.html)"
)

func TestVisitsAreCounted(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"abc": {Url: "https://a.example/"}, "def": {Url: "https://b.example/"}})
		s := newServer(t, node)
		send(t, s, "GET", "/v1/links/abc/stats", "").wantStatus(200).
			wantBody(`{"key":"abc","visits":0,"bots":0,"days":[],"referrers":[],"browsers":[],"systems":[],"counted_until":"2000-01-01T00:00:02Z"}` + "\n")
		send(t, s, "GET", "/abc", "", firefox, "Referer: https://News.example:8443/x?secret=1").wantStatus(302)
		send(t, s, "GET", "/abc", "", firefox, "Referer: not a URL").wantStatus(302)
		send(t, s, "GET", "/abc", "", googlebot, "Referer: https://news.example/").wantStatus(302)
		send(t, s, "GET", "/abc", "", "User-Agent: curl/8.9.1").wantStatus(302)
		send(t, s, "GET", "/abc", "").wantStatus(302)
		send(t, s, "HEAD", "/abc", "", firefox).wantStatus(302) // not counted
		send(t, s, "GET", "/nope", "").wantStatus(404)
		visited := time.Now().UnixMilli()
		node.countVisits(s)
		got := node.visitsOf("abc")
		check.Equal(t, got.GetLast(), visited)
		day := uint32(got.Last / (24 * 60 * 60 * 1000))
		want := &pb.Visits{
			Visits:     5,
			Bots:       3,
			Last:       got.Last,
			Days:       []uint32{day},
			Counts:     []uint64{5},
			Hours:      got.Hours,
			HourCounts: got.HourCounts,
			Referrers:  map[string]uint64{"news.example": 1},
			Browsers:   map[string]uint64{"Firefox": 2},
			Systems:    map[string]uint64{"Linux": 2},
		}
		check.DeepEqual(t, got, want)
		check.Equal(t, node.visitsOf("def").GetVisits(), 0)
		check.Equal(t, node.counts().Misses, 1)

		// Nothing is counted twice.
		node.countVisits(s)
		check.Equal(t, node.visitsOf("abc").Visits, 5)
		check.Equal(t, node.counts().Misses, 1)

		send(t, s, "GET", "/v1/links/abc/stats", "").wantStatus(200).wantBody(fmt.Sprintf(
			`{"key":"abc","visits":5,"bots":3,"last_visit":%q,"days":[{"date":%q,"visits":5}],"referrers":[{"name":"news.example","visits":1}],`+
				`"browsers":[{"name":"Firefox","visits":2}],"systems":[{"name":"Linux","visits":2}],"counted_until":"2000-01-01T00:00:12Z"}`+"\n",
			strictjson.FormatTime(want.Last), time.UnixMilli(want.Last).UTC().Format(time.DateOnly)))
		send(t, s, "GET", "/v1/links/nope/stats", "").wantProblem(404, "link_not_found")
		send(t, s, "GET", "/v1/links/.ab/stats", "").wantProblem(404, "link_not_found")
		send(t, s, "GET", "/v1/links/abc/stats?consistency=x", "").wantProblem(400, "invalid_request")
	})
}

// Headers can contain any bytes, but the log only accepts valid UTF-8. One invalid text would make the whole
// entry fail, again and again.
func TestVisitsAreText(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		const maxAgent = 512 // where a User-Agent is truncated
		node := nodeWith(t, linksByKey{"abc": {Url: "https://a.example/"}})
		s := newServer(t, node)
		for _, agent := range []string{"Fo\xff/1.0 (Windows NT 10.0)", "\xff\xfe/1.0 (Windows NT 10.0)",
			"Mozilla/5.0 (Linux; Android 10) \xffBrowser/1.0 Mobile", strings.Repeat("é", maxAgent) + "(Windows NT 10.0)",
			strings.Repeat("x", maxAgent-18) + "é/(Windows NT 10.0)"} {
			send(t, s, "GET", "/abc", "", "User-Agent: "+agent, "Referer: http://\xff.example/").wantStatus(302)
			send(t, s, "GET", "/abc", "", "User-Agent: "+agent, "Referer: http://%ff.example/").wantStatus(302)
		}
		node.countVisits(s)
		check.Equal(t, node.visitsOf("abc").GetVisits(), 10)
	})
}

// A node that has stopped can neither count visits nor keep them for its next start.
func TestVisitsThatCannotBeKept(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"abc": {Url: "https://a.example/"}})
		s := newServer(t, node)
		send(t, s, "GET", "/abc", "", firefox).wantStatus(302)

		check.NoError(t, node.Close())
		s.visits.Finish(t.Context())
		check.Equal(t, counterValue(t, s.metrics.VisitsLost), 1)
	})
}

func counterValue(t *testing.T, c prometheus.Counter) float64 {
	t.Helper()
	var m dto.Metric
	if err := c.Write(&m); err != nil {
		t.Fatal(err)
	}
	return m.Counter.GetValue()
}
