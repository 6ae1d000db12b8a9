package remote

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/net/idna"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// linkSite says under which addresses a cluster serves links.
type linkSite struct {
	Domains []client.Domain // those that the token may use
	Nodes   []string        // URLs of nodes, which serve the default domain
}

// namedLink is what a short URL names.
type namedLink struct {
	Domain, Key string // Domain may be client.DefaultDomain
	// Guessed is set if the cluster does not know the host. Such a host serves the default
	// domain if a proxy forwards it to the nodes, but it may as well belong to another service.
	Guessed bool
}

// Parse returns the domain and the key of the link that a short URL names. The URL may lack its scheme. As a node
// does, Parse ignores the query, a trailing slash, the trailing + that asks for a preview page, and punctuation
// that was copied along with the URL, such as brackets.
func (s linkSite) Parse(text string) (namedLink, error) {
	u, err := parseURL(strings.TrimFunc(text, isAttached))
	if err != nil {
		return namedLink{}, fmt.Errorf("%q is neither a key nor a short URL", text)
	}

	link, path := namedLink{Domain: client.DefaultDomain}, u.Path
	base, hasDefault := s.base()
	prefix := strings.TrimRight(base.Path, "/") + "/"
	switch named := s.addedDomain(u); {
	case named != "":
		link.Domain = named
	case !hasDefault:
		return namedLink{}, fmt.Errorf("%s is not the domain of this token", u.Host)
	case sameHost(u, base) && strings.HasPrefix(path, prefix), s.isNode(u):
		path = "/" + strings.TrimPrefix(strings.TrimPrefix(path, prefix), "/")
	case base.Host == "" || s.isNode(base): // no --base-url, so short URLs have whichever host a client uses
		link.Guessed = true
	default:
		return namedLink{}, fmt.Errorf("%s is not a short URL of this cluster: they start with %s, or with a host in 'kgs domains list'", u.Host+u.Path, base)
	}

	key, below, _ := strings.Cut(strings.TrimPrefix(strings.TrimRightFunc(path, isAttached), "/"), "/")
	link.Key = key
	if key == "" || !slices.Contains([]string{"", "qr", "unlock"}, below) {
		return namedLink{}, fmt.Errorf("%s is not a short URL: want one key after the host", u.Host+u.Path)
	}
	return link, nil
}

// Domain returns the name of the domain that a user means by a host, or the text itself if
// there is none.
func (s linkSite) Domain(text string) string {
	return cmp.Or(s.domainAt(text), strings.ToLower(text))
}

// domainAt returns the name of the domain that is served at a host, or "".
func (s linkSite) domainAt(host string) string {
	u, err := parseURL(host)
	if err != nil {
		return ""
	}

	added := s.addedDomain(u)
	if base, _ := s.base(); added == "" && (sameHost(u, base) || s.isNode(u)) {
		return client.DefaultDomain
	}
	return added
}

func isAttached(r rune) bool {
	return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_-[", r) // [ starts an IPv6 address
}

func parseURL(text string) (*url.URL, error) {
	if scheme, _, ok := strings.Cut(text, "://"); !ok || strings.ContainsAny(scheme, "/?#") {
		text = "//" + text
	}
	text, _, _ = strings.Cut(text, "#") // which may have invalid escapes
	return url.Parse(text)
}

// base returns the start of the short URLs of the default domain, and whether the token may use
// that domain.
func (s linkSite) base() (*url.URL, bool) {
	for _, d := range s.Domains {
		if u, err := url.Parse(d.BaseURL); err == nil && d.Name == client.DefaultDomain {
			return u, true
		}
	}
	return &url.URL{}, false
}

func (s linkSite) addedDomain(u *url.URL) string {
	name := hostName(u)
	if name != client.DefaultDomain && slices.ContainsFunc(s.Domains, func(d client.Domain) bool {
		return d.Name == name
	}) {
		return name
	}
	return ""
}

func (s linkSite) isNode(u *url.URL) bool {
	return slices.ContainsFunc(s.Nodes, func(addr string) bool {
		node, err := parseURL(addr)
		return err == nil && sameHost(u, node)
	})
}

// sameHost compares ports too, because two clusters may share a machine. It does not tell http
// from https.
func sameHost(a, b *url.URL) bool {
	port := func(u *url.URL) string {
		if port := u.Port(); port != "80" && port != "443" {
			return port
		}
		return ""
	}
	return hostName(a) == hostName(b) && port(a) == port(b)
}

// hostName returns a host as domains are stored, and localhost for all names of this machine.
func hostName(u *url.URL) string {
	name := strings.ToLower(strings.TrimSuffix(u.Hostname(), "."))
	if ip, err := netip.ParseAddr(name); err == nil && ip.IsLoopback() || name == "" && u.Port() != "" {
		return "localhost"
	}
	if ascii, err := idna.Lookup.ToASCII(name); err == nil {
		return ascii
	}
	return name
}
