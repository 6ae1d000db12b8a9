// Package limits keeps one client from using up a node's resources. It limits requests per second ([Rate]),
// concurrent requests ([Slots]), memory ([Budget]) and the time for password hashes ([Hashing]). The limits are
// kept in memory, and apply to each node separately. The calling package decides what counts against a limit, and
// which [Client] a request belongs to.
package limits

import (
	"math"
	"net/netip"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// Client identifies a client by the id of its token, or by its address.
type Client struct {
	Token   string
	Address netip.Addr
	Scope   string // set if the client has several budgets
}

// ClientAt identifies the client by its address, or by the /64 network for IPv6, because one
// client may use all addresses of a /64.
func ClientAt(address netip.Addr) Client {
	if address.Is6() {
		network, _ := address.Prefix(64) // never fails for IPv6
		address = network.Addr()
	}
	return Client{Address: address}
}

// maxClients bounds the number of clients that each rate limit remembers. Beyond that number, the clients that were
// idle the longest are forgotten, and start again with a full budget. An attacker could reset a used-up budget that
// way, but would need maxClients other addresses. Those addresses have full budgets anyway, so the attacker gains
// nothing.
const maxClients = 65_536

// Rate is a rate limit with one token bucket for each client. To bound its memory, Rate forgets idle clients. It keeps
// the buckets in two maps, named young and old. A client's bucket moves to the young map whenever the client is active.
// When the young map is full, Rate drops the old map, and the young map becomes the old map.
type Rate struct {
	rate  rate.Limit
	burst int

	mu         sync.Mutex
	young, old map[Client]*rate.Limiter
}

// NewRate returns budgets that grow at this rate, up to what they earn in burst. It returns nil
// if the rate is 0.
func NewRate(perSecond float64, burst time.Duration) *Rate {
	if perSecond == 0 {
		return nil
	}
	return &Rate{
		rate:  rate.Limit(perSecond),
		burst: int(math.Ceil(perSecond * burst.Seconds())),
		young: map[Client]*rate.Limiter{},
	}
}

// find returns the client's limiter. If there is none, it adds one or returns nil.
func (l *Rate) find(client Client, add bool) *rate.Limiter {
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

	if len(l.young) >= maxClients/2 {
		l.young, l.old = map[Client]*rate.Limiter{}, l.young
	}

	client.Token = strings.Clone(client.Token) // it is part of a header, which would stay in memory
	l.young[client] = limiter
	delete(l.old, client)
	return limiter
}

// Take spends one token. If there is none, it returns the seconds until there is.
func (l *Rate) Take(client Client, now time.Time) (ok bool, wait int) {
	limiter := l.find(client, true)
	if limiter.AllowN(now, 1) {
		return true, 0
	}
	return false, l.wait(limiter.TokensAt(now))
}

// Peek is Take without spending a token.
func (l *Rate) Peek(client Client, now time.Time) (ok bool, wait int) {
	limiter := l.find(client, false)
	if limiter == nil {
		return true, 0
	}
	left := limiter.TokensAt(now)
	return left >= 1, l.wait(left)
}

// Charge spends a token even if there is none.
func (l *Rate) Charge(client Client, now time.Time) { l.ChargeN(client, now, 1) }

// ChargeN is Charge for n tokens, which must fit into a full budget.
func (l *Rate) ChargeN(client Client, now time.Time, n int) { l.find(client, true).ReserveN(now, n) }

// PerSecond returns the rate at which a budget grows.
func (l *Rate) PerSecond() float64 { return float64(l.rate) }

// wait returns the seconds until the given remaining allowance has grown to 1: a whole number, at least 1.
func (l *Rate) wait(left float64) int {
	return max(1, int(math.Ceil((1-left)/float64(l.rate))))
}
