package httpapi

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

const (
	onIPhone  = "User-Agent: Mozilla/5.0 (iPhone; CPU iPhone OS 17_5 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/17.5 Mobile/15E148 Safari/604.1"
	onAndroid = "User-Agent: Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/126.0.0.0 Mobile Safari/537.36"
	onMac     = "User-Agent: Mozilla/5.0 (Macintosh; Intel Mac OS X 10.15; rv:128.0) Gecko/20100101 Firefox/128.0"
)

func TestRuleConditions(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := serverWith(t, Config{Service: newNode(t), Country: func(netip.Addr) string { return "GB" }})
		const private, agent, language = "private, max-age=3600", "User-Agent", "Accept-Language"
		for _, c := range []struct {
			conditions, vary, control string
			meet, miss                []string // headers or queries
		}{
			{`"device":"iOS"`, agent, private, []string{onIPhone}, []string{onAndroid, onMac, ""}},
			{`"device":"mobile"`, agent, private, []string{onIPhone, onAndroid}, []string{onMac, "User-Agent: curl/8"}},
			{`"device":"desktop"`, agent, private, []string{onMac}, []string{onAndroid, ""}},
			{`"languages":["de","pt_br"]`, language, private,
				[]string{language + ": de-AT,en;q=0.9", language + ": en;q=0.5, PT-br ; q=0.8", language + ": *,de;q=0.1"},
				[]string{language + ": en,de", language + ": den", language + ": pt", language + ": de;q=0", language + ": de;q=NaN,;", ""}},
			{`"device":"ios","languages":["de"]`, agent + ", " + language, private, nil, []string{onIPhone, language + ": de"}},
			{`"query":["a=b c","d","e="]`, "", private, []string{"?a=b+c&d=1&e", "?e=&d&a=x&a=b%20c&%"}, []string{"?a=b+c&e", "?a=b&d&e", "?a=b+c&d&e=1"}},
			{`"countries":["de","uk"]`, "", "no-store", []string{""}, nil},
			{`"countries":["XK"]`, "", "no-store", nil, []string{""}},
			{`"before":"1999-01-01T00:00:00Z"`, "", "no-store", nil, []string{""}},
		} {
			key := send(t, s, "POST", "/v1/links", `{"url":"https://a.example/","redirect":301,"rules":[{"url":"https://b.example/",`+c.conditions+`}]}`).
				wantStatus(201).member("key")
			for want, requests := range map[string][]string{"https://b.example/": c.meet, "https://a.example/": c.miss} {
				for _, header := range requests {
					path := "/" + key
					if strings.HasPrefix(header, "?") {
						path, header = path+header, ""
					}
					from(t, s, "192.0.2.1", "GET", path, header).wantHeader("Location", want).wantHeader("Vary", c.vary).wantHeader("Cache-Control", c.control)
				}
			}
		}
	})
}

func TestBadRules(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		const to = `{"url":"https://b.example/",`
		many := func(text string, n int) string { return strings.Repeat(text+",", n-1) + text }
		node := newNode(t)
		s := newServer(t, node)
		for _, c := range [][2]string{
			{`null`, "a list of rules"},
			{`1`, "rule 1: want a JSON object"},
			{to + `"countries":[]}`, "at least one condition"},
			{to + `"device":"ios"},` + to + `"device":"tv"}`, `rule 2: device "tv"`},
			{to + `"os":"ios"}`, `unknown field "os"`},
			{to + `"languages":["german"]}`, "such as de"},
			{to + `"languages":[""]}`, "such as de"},
			{to + `"countries":["EU"]}`, "two-letter"},
			{to + `"countries":["DEU"]}`, "two-letter"},
			{to + `"query":["?a=b"]}`, "name=value"},
			{to + `"from":"soon"}`, `"from"`},
			{to + `"from":"2030-01-01T00:00:00Z","before":"2030-01-01T00:00:00Z"}`, "never apply"},
			{many(to+`"device":"ios"}`, fsm.MaxRules+1), "at most 32"},
			{to + `"countries":[` + many(`"DE"`, fsm.MaxRuleValues+1) + `]}`, "at most 256"},
			{many(to+`"query":["`+strings.Repeat("a", 2048)+`"]}`, 3), "at most 6144 bytes"},
		} {
			send(t, s, "PATCH", "/v1/links/abc", `{"rules":[`+c[0]+`]}`).wantProblem(400, "invalid_request", c[1])
		}
		for _, url := range []string{"", "javascript:alert(1)", base + "/abc", "https://a.example/\r\nA:b"} {
			send(t, s, "POST", "/v1/links", fmt.Sprintf(`{"url":"https://a.example/","rules":[{"device":"ios","url":%q}]}`, url)).wantProblem(400, "invalid_url", "rule 1")
		}
		for _, conditions := range []string{``, `1`, `{"type":"browser","matchValue":"chrome"}`, `{"type":"device"},{"type":"language","matchValue":"de"}`,
			many(`{"type":"device","matchValue":"ios"}`, 2), `{"type":"after-date","matchValue":"soon"}`, `{"type":"any-value-query-param","matchKey":"a=b"}`} {
			send(t, s, "POST", "/rest/v3/short-urls/abc/redirect-rules", `{"redirectRules":[{"longUrl":"https://b.example/","conditions":[`+conditions+`]}]}`).
				wantProblem(400, "invalid_request", "rule 1")
		}
		wantUnasked(t, node)
	})
}

func TestStoredLanguagesSurviveEdits(t *testing.T) {
	t.Parallel()
	withHookedCluster(t, 1, func(t *testing.T, c *hookedCluster) {
		old := &pb.Link{Url: "https://a.example/", Rules: []*pb.Rule{{Url: "https://b.example/", Languages: []string{"mul"}}}}
		if o := c.Node("n1").CreateLinks(t.Context(), []cluster.CreateRequest{{Create: &pb.CreateLink{Alias: "old", Link: old}}})[0]; o.Err != nil {
			t.Fatal(o.Err)
		}
		const body = `{"url":"https://c.example/","rules":[{"url":"https://d.example/","languages":["de","%s"]}]}`
		send(t, c.s, "PATCH", "/v1/links/old", fmt.Sprintf(body, "mul")).wantStatus(200)
		send(t, c.s, "PATCH", "/v1/links/old", fmt.Sprintf(body, "zxx")).wantProblem(400, "invalid_request", "never match")
		send(t, c.s, "POST", "/v1/links", fmt.Sprintf(body, "mul")).wantProblem(400, "invalid_request", "never match")
	})
}

func TestRulesOfALink(t *testing.T) {
	t.Parallel()
	withListedNode(t, func(t *testing.T, n *listedNode) {
		start := time.Now().Truncate(time.Second).Add(2 * time.Second).UTC()
		rules := fmt.Sprintf(`[{"url":"https://one.example/","from":%q,"before":%q},{"url":"https://two.example/#top","query":["a=b"]},`+
			`{"url":"https://three.example/","device":"ios","languages":["de","fr"],"countries":["AT","CH"],"query":["c","d="]}]`,
			start.Format(time.RFC3339), start.Add(2*time.Second).Format(time.RFC3339))
		n.send("PATCH", "/v1/links/d", `{"forward_query":true,"rules":`+rules+`}`).wantStatus(200)
		for _, want := range []string{"https://two.example/?a=b#top", "https://one.example/?a=b", "https://two.example/?a=b#top"} {
			n.send("GET", "/d?a=b", "").wantHeader("Location", want).wantHeader("Cache-Control", "no-store")
			time.Sleep(2 * time.Second)
		}
		if page := from(t, n.s, "192.0.2.1", "GET", "/d+?a=b").Body.String(); !strings.Contains(page, "two.example") ||
			strings.Contains(page, "target.example") {
			t.Errorf("the preview shows another target than the visitor's:\n%s", page)
		}
		const find = `{"url":"https://target.example/a","forward_query":true,"find_if_exists":true`
		n.send("POST", "/v1/links", find+`,"rules":`+rules+`}`).wantStatus(200)

		theirs := n.send("GET", "/rest/v3/short-urls/d/redirect-rules", "").Body.String()
		postAs(t, n.s, 1, "/rest/v3/short-urls/a/redirect-rules", theirs).wantBody(theirs)
		if got, _ := json.Marshal(n.page("").Links[0].Rules); string(got) != rules {
			t.Errorf("through Shlink's format:\n%s, want\n%s", got, rules)
		}
		n.send("POST", "/v1/links", find+`}`).wantStatus(201)
		n.send("PATCH", "/v1/links/d", `{"rules":[]}`).wantStatus(200)
		n.send("GET", "/d?a=b", "").wantHeader("Location", "https://target.example/a?a=b")
	})
}
