package httpapi

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

func TestAPausedLinkNeverRedirects(t *testing.T) {
	t.Parallel()
	withListedNode(t, func(t *testing.T, n *listedNode) {
		for key, options := range map[string]string{
			"permanent": `"redirect":308`, "once": `"max_visits":1`, "ruled": `"rules":[{"url":"https://secret.example/r","query":["r"]}]`,
			"locked": `"password":"sesame"`,
		} {
			n.send("POST", "/v1/links", `{"alias":"`+key+`","url":"https://secret.example/","tags":["p"],`+options+`}`).wantStatus(201)
			n.send("HEAD", "/"+key, "") // fills the cache
			n.send("PATCH", "/v1/links/"+key, `{"paused":true}`).wantStatus(200)
			for _, e := range []exchange{
				n.send("GET", "/"+key+"?r", ""), n.send("GET", "/"+key+"+", ""), n.send("POST", "/"+key, ""),
				send(t, n.s, "POST", "/"+key+"/unlock", "password=sesame", "Content-Type: "+request.FormType),
			} {
				e.wantProblem(404, "link_paused").wantHeader("Cache-Control", "no-store")
			}
			n.send("HEAD", "/"+key, "").wantStatus(404).wantHeader("Location", "").wantHeader("X-Kgs-Target", "")
			n.send("GET", "/"+key+"/qr?format=svg", "").wantStatus(200)
		}
		n.send("POST", "/v1/links", `{"url":"https://secret.example/","redirect":308,"find_if_exists":true}`).wantStatus(201)
		n.wantKeys("state=paused", "lockedoncepermanentruled")

		n.send("POST", "/v1/links/bulk/update", `{"all":true,"paused":false}`).wantBody(`{"count":4,"skipped":0,"next_cursor":null}` + "\n")
		n.send("GET", "/once", "").wantStatus(302)
		n.send("GET", "/permanent", "").wantStatus(308).wantHeader("Cache-Control", "public, max-age=3600")
		n.send("POST", "/v1/links/bulk/update", `{"tag":"x","paused":true}`).wantStatus(200)
		n.wantKeys("state=paused", "a") // b has expired
	})
}

func TestWebhooksReportAPause(t *testing.T) {
	t.Parallel()
	withHookedCluster(t, 1, func(t *testing.T, c *hookedCluster) {
		c.link("one")
		c.answer("/", 204)
		c.call("POST", "", `{"url":"http://receiver/"}`)
		send(t, c.s, "PATCH", "/v1/links/one", `{"paused":true}`).wantStatus(200)
		c.wantRequests("/", `"paused":true`)
	})
}

func TestTargetsForPausedAndExpiredLinks(t *testing.T) {
	t.Parallel()
	withDomains(t, func(t *testing.T, n *listedNode) {
		for domain, host := range map[string]string{"default": "kgs.example", "go.example": "go.example"} {
			path, in := "/v1/domains/"+domain, "?domain="+domain
			for _, field := range []string{"expired_url", "paused_url"} {
				n.send("PATCH", path, `{"`+field+`":"https://go.example/abc"}`).wantProblem(400, "invalid_url", field)
			}
			n.send("PATCH", path, `{"expired_url":"https://over.example/","paused_url":"https://wait.example/{ORIGINAL_PATH}"}`).wantStatus(200)
			leadsTo := func(path, want string) {
				t.Helper()
				if got := n.visit("GET", host, path).Header(); got.Get("Location") != want ||
					!strings.Contains(got.Get("Cache-Control"), "no-store") {
					t.Errorf("%s%s: %v, want %q", host, path, got, want)
				}
			}
			n.send("PATCH", "/v1/links/abc"+in, `{"paused":true,"ttl":"1m"}`).wantStatus(200)
			leadsTo("/abc", "https://wait.example/abc")
			leadsTo("/abc+", "")
			time.Sleep(time.Minute)
			leadsTo("/abc", "https://over.example/")
		}
	})
}

func TestRetention(t *testing.T) {
	t.Parallel()
	withListedNode(t, func(t *testing.T, n *listedNode) {
		const path = "/v1/cluster/retention"
		wantKept := func(days int) {
			t.Helper()
			links := n.page("").Links
			want := links[1].ExpiresAt.AddDate(0, 0, days)
			if days == 0 {
				want = time.Time{}
			}
			if !links[1].DeletesAt.Equal(want) || !links[0].DeletesAt.IsZero() {
				t.Errorf("%+v, want %s", links[:2], want)
			}
		}
		wantKept(0)
		n.send("PUT", path, `{"keep_expired":"52w"}`).wantStatus(200)
		n.send("GET", path, "").wantBody(`{"keep_expired":"364d"}` + "\n")
		wantKept(364)
		n.send("PUT", path, `{"keep_expired":"forever"}`).wantStatus(200)
		wantKept(0)

		ago := func(days int) string { return time.Now().AddDate(0, 0, -days).Format(time.RFC3339) }
		n.send("POST", "/v1/links", fmt.Sprintf(`{"url":"https://a.example/","expires_at":%q,"history":{"created_at":%q}}`, ago(100), ago(200))).wantStatus(201)
		n.send("PUT", path, `{"keep_expired":"90d"}`).wantProblem(409, "links_due", ": 1;")
		n.send("PUT", path, `{"keep_expired":"90d","force":true}`).wantStatus(200)
	})
}

func TestRetarget(t *testing.T) {
	t.Parallel()
	withListedNode(t, func(t *testing.T, n *listedNode) {
		n.send("PATCH", "/v1/links/b", `{"url":"https://target.example.org/a","rules":[{"url":"https://target.example/r","device":"ios"}]}`).wantStatus(200)
		n.send("PATCH", "/v1/links/c", `{"url":"https://target.example/`+strings.Repeat("x", 2023)+`"}`).wantStatus(200)
		step := func(more string) (r client.RetargetResult) {
			t.Helper()
			e := n.send("POST", "/v1/links/bulk/retarget", `{"from":"https://target.example","to":"https://target.example/en"`+more+`}`).wantStatus(200)
			if err := json.Unmarshal(e.Body.Bytes(), &r); err != nil {
				t.Fatal(err)
			}
			return r
		}
		r := step(`,"dry_run":true`)
		if r.Count != 3 ||
			r.Failed != 1 ||
			r.Failures[0].Link != "c" ||
			r.Examples[1] != (client.RetargetExample{Link: "b", From: "https://target.example/r", To: "https://target.example/en/r"}) {
			t.Errorf("dry run: got %+v, want c to fail and the rule of b as the second example", r)
		}
		n.beforeChange = func() {
			n.beforeChange = func() {}
			if err := harness.Update(t.Context(), n.Node, &pb.UpdateLink{Key: "d", Url: new("https://theirs.example/")}, nil).Err; err != nil {
				t.Error(err)
			}
		}
		if r := step(""); r.Count != 2 || r.Failed != 1 {
			t.Errorf("first run: got %+v, want 2 changed and 1 failed", r)
		}
		if r := step(""); r.Count != 0 || r.AlreadyMoved != 2 {
			t.Errorf("second run: got %+v, want none changed and 2 already moved", r)
		}
		l := n.page("").Links
		got := strings.Join([]string{l[0].URL, l[1].URL, l[1].Rules[0].URL, l[1].Rules[0].Device, l[3].URL}, " ")
		check.Equal(t, got, "https://target.example/en/a https://target.example.org/a https://target.example/en/r ios https://theirs.example/")
		n.send("POST", "/v1/links/bulk/retarget", `{"from":"https://target.example","to":"`+base+`"}`).wantProblem(400, "invalid_url", "itself")
	})
}

func TestSetRetention(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		const path = "/v1/cluster/retention"
		node := newNode(t)
		s := newServer(t, node)
		set := func(text string) exchange { return send(t, s, "PUT", path, `{"keep_expired":"`+text+`"}`) }

		for _, wrong := range []string{"0d", "23h", "30d1h", "40000d", "never", ""} {
			set(wrong).wantProblem(400, "invalid_request", "from 1d")
		}
		wantUnasked(t, node)
		for typed, want := range map[string]string{"1d": "1d", "744h": "31d", "52w": "364d", "forever": "forever"} {
			set(typed).wantBody(`{"keep_expired":"` + want + `"}` + "\n")
		}
		node.err = fsm.ErrLinksDue
		set("30d").wantProblem(409, "links_due", "repeat with force")
	})
}
