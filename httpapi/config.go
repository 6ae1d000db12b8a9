package httpapi

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	"github.com/kgs-cluster/kgs/httpapi/internal/admin/signin"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/domains"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
)

// Config of a Server. Only Service has no usable zero value.
type Config struct {
	Service Service
	// Auth requires a token for each request, with the role that the route table asks for. If
	// false, tokens are ignored unless the cluster requires them (cluster.Node.TokensRequired).
	Auth bool
	// SignIn lets people sign in to the web page through OpenID Connect. It requires Auth. nil:
	// they need tokens.
	SignIn *SignIn
	// BaseURL is the prefix of short URLs: http or https, a host and optionally a path.
	// Requests work with and without that path. If empty, the scheme and Host header of each
	// request are used.
	BaseURL string
	// OwnHosts are additional names ("host" or "host:port") of this service. No link may point
	// to them, nor to anything below BaseURL. The Host header of a request counts as such a
	// name, too.
	OwnHosts []string
	// TLS makes Serve speak HTTPS, version 1.2 or later; nil: HTTP. Responses have no
	// Strict-Transport-Security header, because it would apply to the browsers of all visitors
	// and to all ports of the host.
	TLS *tls.Config
	// Certificates adds the state of its certificate to each domain in the API; nil: domains
	// have none.
	Certificates Certificates
	// RateLimit is the number of requests per second that a client may send to /v1 and
	// /rest/v3, with bursts of twice that number. A batch counts as one request. Clients are
	// told apart by token if Auth is on and the token is valid, otherwise by address. 0: no
	// limit.
	RateLimit float64
	// MissLimit is the number of keys without a link that an address may request per second,
	// with bursts of ten times that number. An address without budget gets no redirects at all.
	// The limit does not apply to /v1, so it protects keys only if Auth is on. 0: no limit.
	MissLimit float64
	// GuessLimit is the number of codes per second that a client may try although they were not
	// issued, with bursts of ten times that number. A client without budget can only retry and
	// undo redemptions. 0: DefaultGuessLimit in each key space, and more where few codes are
	// valid.
	GuessLimit float64
	// TrustedProxies are the networks of proxies whose X-Forwarded-For, -Host and -Proto, or
	// Forwarded, are used. If nil, forwarded addresses are ignored, and any client may state
	// its scheme.
	TrustedProxies []netip.Prefix
	// Country returns the ISO 3166-1 code of an address's country in upper case, or "".
	// Redirects call it concurrently, with the zero Addr if a connection has no IP address.
	// nil: countries are unknown.
	Country func(netip.Addr) string
	// CORSOrigins are the origins whose web pages may use the API, such as
	// "https://app.example.org", or "*" for all. They require Auth: otherwise any page could do
	// whatever the browser's network position allows.
	CORSOrigins []string
	// WebhookAllow are the networks to which webhooks may send although they are not public.
	// Events are only sent while Serve runs on the leader.
	WebhookAllow []netip.Prefix
	// WebhookDial opens the connections of webhooks, for tests without a network. kgs does not
	// check the addresses that it connects to. nil: TCP, to public addresses and those in
	// WebhookAllow.
	WebhookDial func(ctx context.Context, network, address string) (net.Conn, error)
	// Tracer creates a span for each request, as a child of the span in the traceparent header;
	// nil: no spans.
	Tracer trace.Tracer
	// Logger receives all log messages, at level debug one for each request; nil: none.
	Logger      hclog.Logger
	AuditLogger hclog.Logger // logs admin actions; default: Logger, named "audit"
	// Version is the version of the binary, for kgs_build_info. Default: "dev".
	Version string
	// Registry receives this package's collectors and is served at /metrics; nil: a new one.
	Registry *prometheus.Registry
	// MaxConns is the maximum number of open connections of each port. Further ones displace
	// those that have been idle the longest, or wait if all are busy. Default: 16,384.
	MaxConns int
	// MaxBatches is the maximum number of batches in memory, each up to 16 MiB. Further ones
	// wait until their deadline and are then refused as busy. One client can have half of them.
	// Default: 8.
	MaxBatches int
	// HandOver is called at the start of a shutdown, while requests are still served. It should
	// transfer leadership. If it fails, the node cannot serve requests, and open connections
	// are closed without delay.
	HandOver func(context.Context) error
	// DrainTimeout is how long Serve waits for running requests during shutdown. Default: 10 s.
	DrainTimeout time.Duration
}

// SignIn describes an OpenID Connect provider (Issuer, ClientID, ClientSecret), the address of
// the web page (PageURL), and who gets which role (Roles).
type SignIn = signin.Config

// DefaultSessionTTL is the default of SignIn.SessionTTL.
const DefaultSessionTTL = signin.DefaultTTL

// Certificates gets the certificates of the domains from a CA.
type Certificates = domains.Certificates

func (c Config) withDefaults() Config {
	if c.Logger == nil {
		c.Logger = hclog.NewNullLogger()
	}
	if c.AuditLogger == nil {
		c.AuditLogger = c.Logger.Named("audit")
	}
	if c.Registry == nil {
		c.Registry = prometheus.NewRegistry()
	}

	c.Version = cmp.Or(c.Version, "dev")
	c.MaxConns = cmp.Or(c.MaxConns, 16_384)
	c.MaxBatches = cmp.Or(c.MaxBatches, 8)
	c.DrainTimeout = cmp.Or(c.DrainTimeout, 10*time.Second)
	c.BaseURL = strings.TrimRight(c.BaseURL, "/")
	return c
}

// Validate reports all mistakes in c.
func (c Config) Validate() error {
	var faults []error
	if c.Service == nil {
		faults = append(faults, errors.New("no service"))
	}

	faults = append(faults, checkBaseURL(c.BaseURL))
	if c.SignIn != nil {
		faults = append(faults, c.SignIn.Validate())
		if !c.Auth {
			faults = append(faults, errors.New("sign-in needs authentication: without tokens, everybody is an admin"))
		}
	}

	if len(c.CORSOrigins) > 0 && !c.Auth {
		faults = append(faults, errors.New("CORS origins need authentication: without tokens, every page of these origins could change everything"))
	}

	for _, origin := range c.CORSOrigins {
		if !ValidOrigin(origin) {
			faults = append(faults, fmt.Errorf("CORS origin %q: want an origin such as https://app.example.org, or *", origin))
		}
	}

	for _, host := range c.OwnHosts {
		if _, err := weburl.ParseAuthority(host); err != nil {
			faults = append(faults, fmt.Errorf("own host %q: %w", host, err))
		}
	}

	if c.MaxConns < 0 || c.MaxBatches < 0 || c.DrainTimeout < 0 {
		faults = append(faults, errors.New("a limit is negative"))
	}

	for _, rate := range []struct {
		name  string
		value float64
	}{{"rate limit", c.RateLimit}, {"miss limit", c.MissLimit}} {
		if rate.value != 0 && !(rate.value >= MinRate && rate.value <= MaxRate) { // false for NaN
			faults = append(faults, fmt.Errorf("%s %v: want %v to %d per second, or 0 for no limit", rate.name, rate.value, MinRate, MaxRate))
		}
	}

	if c.GuessLimit != 0 && !(c.GuessLimit >= MinRate && c.GuessLimit <= MaxRate) {
		faults = append(faults, fmt.Errorf("guess limit %v: want %v to %d per second", c.GuessLimit, MinRate, MaxRate))
	}

	checkNetworks := func(name string, networks []netip.Prefix) {
		for _, network := range networks {
			if !network.IsValid() || network.Addr().Is4In6() { // addresses are unmapped before the comparison
				faults = append(faults, fmt.Errorf("%s %v: want an IPv4 or IPv6 network, such as 10.0.0.0/8", name, network))
			}
		}
	}

	checkNetworks("network for webhooks", c.WebhookAllow)
	checkNetworks("trusted proxies", c.TrustedProxies)
	return errors.Join(faults...)
}

// ValidOrigin reports whether origin is "*" or an origin exactly as browsers send it, since any
// other spelling would never match. Patterns are refused because they would match more than
// intended.
func ValidOrigin(origin string) bool {
	scheme, host, _ := strings.Cut(origin, "://")
	usual, known := map[string]string{"https": ":443", "http": ":80"}[scheme]
	_, err := weburl.ParseAuthority(host)
	return origin == "*" ||
		known && err == nil && host == strings.ToLower(host) && !strings.HasSuffix(host, usual) && !strings.Contains(host, "*")
}

func checkBaseURL(base string) error {
	if base == "" {
		return nil
	}

	u, err := url.Parse(base)
	if err != nil {
		return fmt.Errorf("base URL: %w", err)
	}
	if (u.Scheme != "http" && u.Scheme != "https") || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return fmt.Errorf("base URL %q: want http or https, a host and optionally a path", base)
	}
	if _, err := weburl.ParseAuthority(u.Host); err != nil {
		return fmt.Errorf("base URL %q: %w", base, err)
	}

	return nil
}

// DefaultGuessLimit is the lowest limit of guesses if Config.GuessLimit is 0.
const DefaultGuessLimit = 10

// MinRate and MaxRate bound Config.RateLimit, Config.MissLimit and Config.GuessLimit, unless
// they are 0.
const (
	MinRate = 0.001
	MaxRate = 1_000_000
)

// ReservedAliases are the words that cannot be aliases in any case: the routes of the server,
// and well-known files. They are in lower case and sorted.
var ReservedAliases = paths.Reserved()

// Reserved are the words that a node should not issue as keys; see cluster.Config.Reserved.
// They are ReservedAliases and words such as "login", in lower case and sorted.
var Reserved = paths.NotIssued()
