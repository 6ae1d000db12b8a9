package httpapi

import (
	"math"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/kgs-cluster/kgs/fsm"
)

// Rate limits apply to each node separately, are kept in memory and are off by default. Each client has a
// token bucket (golang.org/x/time/rate).
const (
	requestBurst = 2 * time.Second // a burst is the rate times this duration
	missBurst    = 10 * time.Second
)

// MinRate and MaxRate bound Config.RateLimit and Config.MissLimit, unless they are 0.
const (
	MinRate = 0.001
	MaxRate = 1_000_000
)

// maxLimiters bounds the number of clients that each limit remembers. Beyond it, the clients that were idle
// the longest are forgotten and start with a full budget. This weakens nothing: a client that has so many addresses
// also has as many budgets.
const maxLimiters = 65_536

// limiterKey identifies a client by the id of its token, or by its address.
type limiterKey struct {
	token   string
	address netip.Addr
}

// limiters holds the budgets of clients in two generations, like a cacheShard in package fsm. An active
// client moves to the young generation. When that is full it becomes the old one, and the previous old one is
// dropped.
type limiters struct {
	rate  rate.Limit
	burst int

	mu         sync.Mutex
	young, old map[limiterKey]*rate.Limiter
}

// newLimiters returns nil if there is no limit.
func newLimiters(perSecond float64, burst time.Duration) *limiters {
	if perSecond == 0 {
		return nil
	}
	return &limiters{
		rate: rate.Limit(perSecond), burst: int(math.Ceil(perSecond * burst.Seconds())),
		young: map[limiterKey]*rate.Limiter{},
	}
}

// find returns the client's limiter. If there is none, it adds one or returns nil.
func (l *limiters) find(client limiterKey, add bool) *rate.Limiter {
	l.mu.Lock()
	defer l.mu.Unlock()
	if found := l.young[client]; found != nil {
		return found
	}
	limiter := l.old[client]
	if limiter == nil {
		if !add {
			return nil
		}
		limiter = rate.NewLimiter(l.rate, l.burst)
	}
	if len(l.young) >= maxLimiters/2 {
		l.young, l.old = map[limiterKey]*rate.Limiter{}, l.young
	}
	client.token = strings.Clone(client.token) // it is part of a header, which would stay in memory
	l.young[client] = limiter
	delete(l.old, client)
	return limiter
}

// take spends one token. If there is none, it returns the seconds until there is.
func (l *limiters) take(client limiterKey, now time.Time) (ok bool, wait int) {
	limiter := l.find(client, true)
	if limiter.AllowN(now, 1) {
		return true, 0
	}
	return false, l.wait(limiter.TokensAt(now))
}

// look is take without spending a token.
func (l *limiters) look(client limiterKey, now time.Time) (ok bool, wait int) {
	limiter := l.find(client, false)
	if limiter == nil {
		return true, 0
	}
	left := limiter.TokensAt(now)
	return left >= 1, l.wait(left)
}

// charge spends a token even if there is none.
func (l *limiters) charge(client limiterKey, now time.Time) {
	l.find(client, true).ReserveN(now, 1)
}

// wait returns the seconds until left has grown to 1: a whole number, at least 1.
func (l *limiters) wait(left float64) int {
	return max(1, int(math.Ceil((1-left)/float64(l.rate))))
}

// limited reports whether the rate limit applies to the route.
func (r route) limited() bool {
	return strings.HasPrefix(r.path, "/v1/") || isShlink(r.path) && r.least != public
}

// limitRequest charges a request to its client, and refuses it if the client's budget is spent. valid says
// whether the request's token is valid; only then is the token charged. So clients that guess tokens, or send the
// id of someone else's token, spend the budget of their own address. Authentication therefore comes first.
func (s *Server) limitRequest(r *http.Request, valid bool) error {
	ok, wait := s.requestLimits.take(s.clientKey(r, valid), time.Now())
	if ok {
		return nil
	}
	s.metrics.limitedRequests.Inc()
	return tooManyRequests(wait, "this client may send %v requests per second to this node", float64(s.requestLimits.rate))
}

// limitMisses refuses a redirect if its address has requested too many keys without a link, because short
// keys can be guessed. A miss costs one token. A hit costs nothing, so many users can share an address.
//
// While the address has less than one token, all its redirects are refused before the lookup. If hits were
// still served, a refusal would mean "no link" just like a 404, and guessing would cost nothing. Refusals
// cost nothing. As soon as one token is available again, redirects are served until the next miss. So users
// who share an address with someone who keeps guessing are affected, but only as long as that goes on.
//
// Concurrent guesses may all pass the check with the same last token. All of them are answered and charged,
// so the budget becomes negative and the address has to wait longer. The alternative, charging before the
// lookup and refunding hits, would refuse hits that happen to run at the same time.
//
// Paths that cannot be a key, such as /wp-login.php, reveal nothing. They are neither charged nor refused.
func (s *Server) limitMisses(r *http.Request) error {
	ok, wait := s.missLimits.look(s.addressKey(r), time.Now())
	if ok {
		return nil
	}
	s.metrics.limitedMisses.Inc()
	return tooManyRequests(wait, "this address has requested too many keys without a link; it may request %v per second", float64(s.missLimits.rate))
}

func tooManyRequests(wait int, format string, args ...any) *problem {
	p := refusef(kindTooManyRequests, format, args...)
	p.wait = wait
	return p
}

// clientKey identifies the client by its token if that is valid, otherwise by its address.
func (s *Server) clientKey(r *http.Request, valid bool) (client limiterKey) {
	if !valid {
		return s.addressKey(r)
	}
	client.token, _, _ = fsm.ParseToken(requestToken(r.Header))
	return client
}

// addressKey identifies the client by its address, or by the /64 network for IPv6, because one client may use
// all addresses of a /64.
func (s *Server) addressKey(r *http.Request) limiterKey {
	address := s.clientAddress(r)
	if address.Is6() {
		network, _ := address.Prefix(64) // never fails for IPv6
		address = network.Addr()
	}
	return limiterKey{address: address}
}
