package httpapi

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// The web UI takes these members instead of parsing the detail.
func TestProblemsStateTheirFacts(t *testing.T) {
	type facts struct {
		Field, Hint, Domain string
		Rule                int
		Reserved            bool
	}

	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		const link = `{"url":"https://a.example/",`
		s := newServer(t, newNode(t))
		send(t, s, "POST", "/v1/domains", `{"name":"go.example"}`).wantStatus(201)
		send(t, s, "POST", "/v1/links", link+`"alias":"used"}`).wantStatus(201)
		send(t, s, "POST", "/v1/links", link+`"alias":"gone"}`).wantStatus(201)
		send(t, s, "DELETE", "/v1/links/gone", "").wantStatus(204)

		var badURL problem.Body
		check.NoError(t, json.Unmarshal(send(t, s, "POST", "/v1/links", `{"url":"x"}`).Body.Bytes(), &badURL))

		for _, tt := range []struct {
			path, body string
			want       facts
		}{
			{"/v1/links", `{"url":"x"}`, facts{Field: "url", Hint: badURL.Detail}},
			{"/v1/links/batch", `{"url":"x"}`, facts{Field: "url", Hint: badURL.Detail}},
			{"/v1/links", link + `"rules":[{"url":"x"}]}`, facts{Rule: 1, Field: "url", Hint: badURL.Detail}},
			{"/v1/links", link + `"rules":[{"url":"https://a.example/","device":"fax"}]}`, facts{Rule: 1, Field: "device"}},
			{"/v1/links", link + `"rules":[{"url":"https://a.example/","languages":["?"]}]}`, facts{Rule: 1, Field: "languages"}},
			{"/v1/links", link + `"rules":[{"url":"https://a.example/","languages":["und-DE"]}]}`, facts{Rule: 1, Field: "languages"}},
			{"/v1/links", link + `"rules":[{"url":"https://a.example/","countries":["Peru"]}]}`, facts{Rule: 1, Field: "countries"}},
			{"/v1/links", link + `"rules":[{"url":"https://a.example/","query":["=1"]}]}`, facts{Rule: 1, Field: "query"}},
			{"/v1/links", link + `"rules":[{"url":"https://a.example/","from":"2031-01-01T00:00:00Z","before":"2030-01-01T00:00:00Z"}]}`, facts{Rule: 1, Field: "before"}},
			{"/v1/links", link + `"title":5}`, facts{Field: "title", Hint: "want a string"}},
			{"/v1/links", link + `"password":"a\nb"}`, facts{Field: "password", Hint: "no control characters"}},
			{"/v1/links", link + `"redirect":200}`, facts{Field: "redirect", Hint: "want 301, 302, 307 or 308"}},
			{"/v1/links", link + `"tags":[" "]}`, facts{Field: "tags"}},
			{"/v1/links", link + `"alias":"used"}`, facts{}},
			{"/v1/links", link + `"alias":"gone"}`, facts{Reserved: true}},
			{"/v1/links", link + `"domain":"no.example"}`, facts{Domain: "no.example"}},
			{"/v1/domains", `{"name":"go.example"}`, facts{Domain: "go.example"}},
			{"/v1/domains", `{"name":"new.example","root_url":"x"}`, facts{Field: "root_url", Hint: badURL.Detail}},
			{"/rest/v3/short-urls", `{"longUrl":"x"}`, facts{}},
		} {
			var got facts
			answer := send(t, s, "POST", tt.path, tt.body).Body
			check.NoError(t, json.Unmarshal(answer.Bytes(), &got))
			if got != tt.want {
				t.Errorf("POST %s %s: got %s, want %+v", tt.path, tt.body, answer, tt.want)
			}
		}
	})
}

func TestProblemCountsTheLinksThatAreDue(t *testing.T) {
	few := problem.From(fmt.Errorf("%w: 2; some advice", fsm.ErrLinksDue)).Body()
	check.Equal(t, few.Due, 2)
	check.False(t, few.MoreDue, "more links are due")

	many := problem.From(fmt.Errorf("%w: 1000 or more", fsm.ErrLinksDue)).Body()
	check.Equal(t, many.Due, 1000)
	check.True(t, many.MoreDue, "more links are due")
}

func TestImportsStateTheirFacts(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, newNode(t))
		sendFile(t, s, "rows", "url,Usage Cap\nhttps://a.example/,5\n", `{}`).
			wantText(`"stops":[{"column":"Usage Cap","may_be":"`, `"field":"max_visits"}]`)
		sendFile(t, s, "rows", "Long URL,Slug,Created,Remark\nhttps://a.example/,old,1999-01-01,Hi\n", `{"keep_history":false}`).
			wantText(`"note_kinds":["new_keys","no_history","ignored_columns"]`)
	})
}
