package autotls

import (
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// TestAnswersOfTheCA checks the causes for errors as certmagic really returns them.
func TestAnswersOfTheCA(t *testing.T) {
	type answer struct {
		status     int
		kind, body string
	}
	problem := func(name string) string {
		return `{"type": "urn:ietf:params:acme:error:` + name + `", "detail": "no"}`
	}
	refusal := func(name string) answer { return answer{400, "application/problem+json", problem(name)} }
	order := func(members string) answer {
		return answer{200, "application/json", `{"identifiers": [{"type": "dns", "value": "s.example"}], ` + members + `}`}
	}
	for name, c := range map[string]struct {
		answers []answer // to the requests for an order; the last one repeats
		cause   string
	}{
		"forgotten account": {[]answer{refusal("accountDoesNotExist"), refusal("accountDoesNotExist"), refusal("caa")}, causeCAA},
		"invalid order":     {[]answer{order(`"status": "invalid", "error": ` + problem("caa"))}, causeCAA},
		"without a reason":  {[]answer{order(`"status": "invalid"`)}, causeUnreachable},
		"rate limit":        {[]answer{{429, "application/problem+json", problem("rateLimited")}}, causeRateLimited},
		"429 of a proxy":    {[]answer{{429, "text/html", "<h1>Slow down</h1>"}}, causeRateLimited},
	} {
		t.Run(name, func(t *testing.T) {
			var asked atomic.Int64
			server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				at := "https://" + r.Host
				a := answer{200, "application/json", `{"status": "valid"}`}
				switch r.URL.Path {
				case "/dir":
					a.body = fmt.Sprintf(`{"newNonce": "%s/nonce", "newAccount": "%[1]s/account", "newOrder": "%[1]s/order"}`, at)
				case "/order":
					a = c.answers[min(int(asked.Add(1)), len(c.answers))-1]
				}
				if a.status == 200 {
					a.body = fmt.Sprintf(`{"finalize": "%s/order", %s`, at, a.body[1:])
				}
				if a.status == 429 {
					w.Header().Set("Retry-After", "77")
				}
				w.Header().Set("Replay-Nonce", "n")
				w.Header().Set("Location", at+r.URL.Path)
				w.Header().Set("Content-Type", a.kind)
				w.WriteHeader(a.status)
				fmt.Fprint(w, a.body)
			}))
			defer server.Close()
			config := Config{
				Email:     "admin@example.com",
				Directory: server.URL + "/dir",
				Roots:     x509.NewCertPool(),
				Listening: server.Listener.Addr().(*net.TCPAddr),
				Log:       hclog.NewNullLogger(),
			}
			config.Roots.AddCert(server.Certificate())
			w := newWorld(t)
			l := &lease{
				m:      New(&node{world: w, id: "n1"}, w.machine, config),
				holder: 1,
				ctx:    t.Context(),
				end:    func() {},
			}
			if err := l.write(l.command(&pb.LockCertificates{})); err != nil {
				t.Fatal(err)
			}
			ca := newAuthority(config)
			defer ca.close()
			_, _, err := ca.issue(t.Context(), &storage{l}, "s.example")
			if err == nil {
				t.Fatal("no error")
			}
			if wait := advisedWait(err, time.Now()); (wait == 77*time.Second) != (c.cause == causeRateLimited) {
				t.Errorf("the CA advises to wait %s", wait)
			}
			if cause, detail := explain(err); cause != c.cause {
				t.Errorf("%s, want %s: %s", cause, c.cause, detail)
			}
		})
	}
}
