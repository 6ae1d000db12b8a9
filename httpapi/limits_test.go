package httpapi

import (
	"bytes"
	"fmt"
	"math"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// from sends a request from an address. headers have the form "Name: value".
func from(t *testing.T, s *Server, address, method, target string, headers ...string) exchange {
	t.Helper()
	r := httptest.NewRequest(method, target, nil)
	r.RemoteAddr = netip.AddrPortFrom(netip.MustParseAddr(address), 1234).String()
	return sendRequest(t, s, r, headers...)
}

func wantLimited(t *testing.T, s *Server, limit string, want float64) {
	t.Helper()
	counter := map[string]prometheus.Counter{"requests": s.metrics.LimitedRequests, "misses": s.metrics.LimitedMisses, "streams": s.metrics.LimitedStreams}[limit]
	var m dto.Metric
	if err := counter.Write(&m); err != nil || m.GetCounter().GetValue() != want {
		t.Errorf("%v limited by %s, want %v (%v)", m.GetCounter().GetValue(), limit, want, err)
	}
}

func TestRequestsPerAddress(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"abcdef": {Url: "https://a.example/"}})
		s := serverWith(t, Config{Service: node, RateLimit: 2})
		for range 4 { // the burst, for all routes together
			from(t, s, "192.0.2.1", "GET", "/v1/cluster").wantStatus(200)
		}
		node.asked()
		from(t, s, "192.0.2.1", "POST", "/v1/keys").wantProblem(429, "too_many_requests", "2 requests per second").wantHeader("Retry-After", "1")
		wantUnasked(t, node)
		wantLimited(t, s, "requests", 1)

		from(t, s, "192.0.2.2", "POST", "/v1/keys").wantStatus(201)
		for range 10 { // not counted
			from(t, s, "192.0.2.1", "GET", "/abcdef").wantStatus(302)
			from(t, s, "192.0.2.1", "GET", "/livez").wantStatus(200)
			from(t, s, "192.0.2.1", "GET", "/readyz").wantStatus(200)
			from(t, s, "192.0.2.1", "GET", "/metrics").wantStatus(200)
		}
		time.Sleep(500 * time.Millisecond)
		from(t, s, "192.0.2.1", "POST", "/v1/keys").wantStatus(201)
		from(t, s, "192.0.2.1", "POST", "/v1/keys").wantProblem(429, "too_many_requests")
		time.Sleep(time.Minute) // the budget does not grow beyond the burst
		for range 4 {
			from(t, s, "192.0.2.1", "POST", "/v1/keys").wantStatus(201)
		}
		from(t, s, "192.0.2.1", "POST", "/v1/keys").wantProblem(429, "too_many_requests")
	})
}

func TestRetryAfterIsWhenOneIsThere(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := serverWith(t, Config{Service: newNode(t), RateLimit: 0.1})
		from(t, s, "192.0.2.1", "POST", "/v1/keys").wantStatus(201)
		time.Sleep(2500 * time.Millisecond)
		from(t, s, "192.0.2.1", "POST", "/v1/keys").wantProblem(429, "too_many_requests").wantHeader("Retry-After", "8")
		time.Sleep(8 * time.Second)
		from(t, s, "192.0.2.1", "POST", "/v1/keys").wantStatus(201)
	})
}

func TestAddressesOfOneClient(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := serverWith(t, Config{Service: newNode(t), RateLimit: 0.5})
		from(t, s, "2001:db8::1", "POST", "/v1/keys").wantStatus(201)
		from(t, s, "2001:db8::ffff:0:0:2", "POST", "/v1/keys").wantProblem(429, "too_many_requests")
		from(t, s, "2001:db8:0:1::1", "POST", "/v1/keys").wantStatus(201)
		from(t, s, "192.0.2.1", "POST", "/v1/keys").wantStatus(201)
		from(t, s, "::ffff:192.0.2.1", "POST", "/v1/keys").wantProblem(429, "too_many_requests")
		from(t, s, "192.0.2.2", "POST", "/v1/keys").wantStatus(201)
	})
}

// Each valid token has its own budget, which no one else can spend.
func TestRequestsPerToken(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		one := node.tokenFor(pb.Role_KEYS)
		two := node.tokenFor(pb.Role_KEYS)
		s := serverWith(t, Config{Service: node, Auth: true, RateLimit: 1})
		forged := "X-Api-Key: " + one[:13] + two[13:]
		from(t, s, "192.0.2.1", "POST", "/v1/keys", forged).wantProblem(401, "unauthorized")
		from(t, s, "192.0.2.1", "POST", "/v1/keys").wantProblem(401, "unauthorized")
		from(t, s, "192.0.2.1", "POST", "/v1/keys", forged).wantProblem(429, "too_many_requests").wantHeader("WWW-Authenticate", "")
		from(t, s, "192.0.2.1", "POST", "/v1/keys", "X-Api-Key: "+one).wantStatus(201)
		from(t, s, "192.0.2.2", "DELETE", "/v1/links/abcdef", "X-Api-Key: "+one).wantProblem(403, "forbidden")
		from(t, s, "192.0.2.3", "POST", "/v1/keys", "X-Api-Key: "+one).wantProblem(429, "too_many_requests")
		from(t, s, "192.0.2.3", "POST", "/v1/keys", "X-Api-Key: "+two).wantStatus(201)
	})
}

// Without authentication, tokens are ignored and have no budgets.
func TestTokensDoNotCountWithoutAuthentication(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		one := node.tokenFor(pb.Role_KEYS)
		s := serverWith(t, Config{Service: node, RateLimit: 0.5})
		from(t, s, "192.0.2.1", "POST", "/v1/keys").wantStatus(201)
		from(t, s, "192.0.2.1", "POST", "/v1/keys", "X-Api-Key: "+one).wantProblem(429, "too_many_requests")
	})
}

func TestMisses(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"abcdef": {Url: "https://a.example/"}})
		s := serverWith(t, Config{Service: node, MissLimit: 1})
		hit := func() exchange { return from(t, s, "192.0.2.1", "GET", "/abcdef") }
		miss := func() exchange { return from(t, s, "192.0.2.1", "HEAD", "/abcdeg") }
		for range 50 { // hits and invalid keys cost nothing
			hit().wantStatus(302)
			from(t, s, "192.0.2.1", "GET", "/.env").wantProblem(404, "link_not_found")
			from(t, s, "192.0.2.1", "GET", "/v1/links/abcdeg").wantProblem(404, "link_not_found")
		}
		for range 10 {
			miss().wantStatus(404)
		}
		node.asked()
		// Existing and missing links now get the same response.
		refused := hit().wantProblem(429, "too_many_requests").wantHeader("Retry-After", "1").wantHeader("X-Kgs-Age", "")
		if other := from(t, s, "192.0.2.1", "GET", "/abcdeg"); other.Body.String() != refused.Body.String() {
			t.Errorf("a hit is refused with %s, a miss with %s", refused.Body, other.Body)
		}
		wantUnasked(t, node)
		wantLimited(t, s, "misses", 2)
		from(t, s, "192.0.2.1", "GET", "/.env").wantProblem(404, "link_not_found")
		from(t, s, "192.0.2.1", "GET", "/v1/cluster").wantStatus(200)
		from(t, s, "192.0.2.2", "GET", "/abcdef").wantStatus(302)
		from(t, s, "192.0.2.2", "GET", "/abcdeg").wantStatus(404)

		time.Sleep(time.Second)
		hit().wantStatus(302)
		hit().wantStatus(302)
		miss().wantStatus(404)
		miss().wantStatus(429)
		hit().wantStatus(429)
	})
}

// Previews and QR codes must not allow free guesses.
func TestOtherLooksAtAKeyAreMissesToo(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"abcdef": {Url: "https://a.example/"}})
		for _, suffix := range []string{"+", "/qr?size=64"} {
			s := serverWith(t, Config{Service: node, MissLimit: 1})
			for range 50 {
				from(t, s, "192.0.2.1", "GET", "/abcdef"+suffix).wantStatus(200)
			}
			for range 10 {
				from(t, s, "192.0.2.1", "GET", "/abcdeg"+suffix).wantStatus(404)
			}
			node.asked()
			for _, path := range []string{"/abcdef", "/abcdef+", "/abcdeg+", "/abcdef/qr", "/abcdeg/qr"} {
				from(t, s, "192.0.2.1", "GET", path).wantProblem(429, "too_many_requests")
			}
			wantUnasked(t, node)
		}
	})
}

// Errors of the node do not count as misses.
func TestFaultsAreNoMisses(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := serverWith(t, Config{Service: failingNode(t, cluster.ErrNoLeader), MissLimit: 0.1})
		for range 5 {
			from(t, s, "192.0.2.1", "GET", "/abcdef").wantProblem(503, "no_leader")
		}
	})
}

func TestWithoutLimits(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := serverWith(t, Config{Service: newNode(t)})
		for range 1000 {
			from(t, s, "192.0.2.1", "GET", "/v1/tokens/self").wantStatus(200)
			from(t, s, "192.0.2.1", "GET", "/abcdef").wantStatus(404)
		}
	})
}

func TestClientsBehindAProxy(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		trusted := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}
		s := serverWith(t, Config{
			Service:        newNode(t),
			RateLimit:      0.5,
			MissLimit:      0.1,
			TrustedProxies: trusted,
		})
		for _, row := range []struct {
			peer, forwarded string
			status          int
		}{
			{"10.0.0.1", "192.0.2.1", 201}, {"10.0.0.2", "192.0.2.1", 429}, {"10.0.0.1", "192.0.2.2", 201},
			{"10.0.0.1", "203.0.113.1, 192.0.2.2", 429}, // forged by the client, before the address added by the proxy
			{"192.0.2.3", "203.0.113.2", 201}, {"192.0.2.3", "203.0.113.3", 429},
		} {
			forwarded := "X-Forwarded-For: " + row.forwarded
			from(t, s, row.peer, "POST", "/v1/keys", forwarded).wantStatus(row.status)
			status := map[int]int{201: 404, 429: 429}[row.status]
			from(t, s, row.peer, "GET", "/abcdef", forwarded).wantStatus(status)
		}
	})
}

// The audit log contains the address of the client and not of the proxy. Requests above the rate limit are
// not logged.
func TestAuditNamesTheClientBehindAProxy(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		var log bytes.Buffer
		s := serverWith(t, Config{
			Service:        newNode(t),
			RateLimit:      0.5,
			TrustedProxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")},
			Logger:         hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Debug}),
		})
		from(t, s, "10.0.0.1", "DELETE", "/v1/cluster/nodes/n4", "X-Forwarded-For: 203.0.113.1, 192.0.2.1").wantProblem(404, "node_not_found")
		if got := strings.Count(log.String(), "from=192.0.2.1"); got != 2 || strings.Contains(log.String(), "10.0.0.1") {
			t.Errorf("want the client in the audit line and in the debug line: %s", &log)
		}
		log.Reset()
		from(t, s, "10.0.0.1", "DELETE", "/v1/cluster/nodes/n4", "X-Forwarded-For: 192.0.2.1").wantStatus(429)
		if strings.Contains(log.String(), "admin action") {
			t.Errorf("a refused request is audited: %s", &log)
		}
	})
}

func TestLimitsAreChecked(t *testing.T) {
	for _, rate := range []float64{-1, 0.0001, 2e6, math.NaN(), math.Inf(1)} {
		err := (Config{Service: new(cluster.Node), RateLimit: rate, MissLimit: rate}).Validate()
		check.Error(t, err, "rate limit", "miss limit")
	}
	for _, proxies := range []netip.Prefix{{}, netip.MustParsePrefix("::ffff:10.0.0.0/104")} {
		if (Config{Service: new(cluster.Node), TrustedProxies: []netip.Prefix{proxies}}).Validate() == nil {
			t.Errorf("trusted proxies %v are accepted", proxies)
		}
	}
}

// The rate limit applies to all routes under /v1 and in Shlink's API, and to no others.
func TestWhichRoutesAreLimited(t *testing.T) {
	var free []string
	for _, r := range allRoutes(t) {
		if !r.IsLimited() {
			free = append(free, r.Path)
		}
	}
	check.Equal(t, fmt.Sprint(slices.Compact(free)), "[/rest/v3/health /rest/health /livez /readyz /readyz/redirects /health /healthz /metrics /openapi.json /docs /robots.txt /favicon.ico /ui /ui/ /ui/:file / /:key /:key/unlock /:key/qr /:key/qr-code]")
}
