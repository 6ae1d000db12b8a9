package signin

import (
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"
)

// DefaultTTL is how long a session lasts by default: a working day.
const DefaultTTL = 12 * time.Hour

const minTTL, maxTTL = time.Minute, 30 * 24 * time.Hour

// Config describes an OpenID Connect provider, and who gets in through it. It should be the
// same on all nodes.
type Config struct {
	Issuer       string // https, or http on loopback
	ClientID     string
	ClientSecret string // "": a public client
	// PageURL is the address of /ui/ in people's browsers. The provider must know it as a
	// redirect URI.
	PageURL string
	// Roles are rules that give roles to people, such as group:staff=write, domain:example.org=read or
	// email:ann@example.org=editor@go.example.org. A person gets the highest role among the rules that match. If no
	// rule matches, the person cannot sign in.
	Roles []string
	// GroupsClaim is the claim with a person's groups, or a path such as realm_access.roles.
	// Default: groups.
	GroupsClaim string
	// Scopes are requested in addition to openid, email, profile and, if a rule needs it,
	// groups. A minus sign removes one of the last three, as in -groups.
	Scopes []string
	// TrustEmail accepts an address if the provider does not say whether it is verified.
	TrustEmail bool
	// AlwaysTrustEmail accepts even an address that the provider calls unverified. People who
	// can choose their address can then take the role and the links of anybody else.
	AlwaysTrustEmail bool
	SessionTTL       time.Duration     // 1 minute to 30 days; default: 12 hours
	Transport        http.RoundTripper // reaches the provider; nil: http.DefaultTransport
}

// Validate reports all mistakes in c, one per line. Each starts with the name of its setting.
func (c Config) Validate() error {
	var faults []error
	if !isSecure(c.Issuer) || strings.ContainsAny(c.Issuer, "?#") || strings.Contains(c.Issuer, "/.well-known/") {
		faults = append(faults, errors.New("issuer: want the provider's https URL without /.well-known, such as https://accounts.google.com"))
	}
	if c.ClientID == "" {
		faults = append(faults, errors.New("client-id: want the id that the provider has given to kgs"))
	}
	if !isWeb(c.PageURL) || strings.ContainsAny(c.PageURL, "?#") || !strings.HasSuffix(c.PageURL, "/ui/") {
		faults = append(faults, errors.New("page-url: want the address of the web UI, such as https://s.example/ui/"))
	}
	if len(c.Roles) == 0 {
		faults = append(faults, errors.New("roles: nobody could sign in; want rules such as group:staff=write"))
	}

	for _, text := range c.Roles {
		if _, err := parseRule(text); err != nil {
			faults = append(faults, fmt.Errorf("roles %q: %w", text, err))
		}
	}

	for _, scope := range c.scopeChanges() {
		if scope[0] == '-' && scope != "-email" && scope != "-profile" && scope != "-groups" {
			faults = append(faults, fmt.Errorf("scopes %q: only email, profile and groups can be removed", scope))
		}
	}

	if c.SessionTTL != 0 && (c.SessionTTL < minTTL || c.SessionTTL > maxTTL) {
		faults = append(faults, fmt.Errorf("session-ttl %s: want 1m to 30d", c.SessionTTL))
	}
	return errors.Join(faults...)
}

// scopeChanges returns Scopes one by one. Providers print them with spaces in between.
func (c Config) scopeChanges() []string { return strings.Fields(strings.Join(c.Scopes, " ")) }

func isWeb(address string) bool {
	u, err := url.Parse(address)
	return err == nil && (u.Scheme == "https" || u.Scheme == "http") && u.Host != "" && u.User == nil
}

// isSecure reports whether nobody on the network can read or change the requests to an address.
func isSecure(address string) bool {
	if !isWeb(address) {
		return false
	}
	u, _ := url.Parse(address)
	ip, _ := netip.ParseAddr(u.Hostname())
	return u.Scheme == "https" || ip.IsLoopback() || u.Hostname() == "localhost"
}
