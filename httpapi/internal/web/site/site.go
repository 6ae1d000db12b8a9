// Package site knows the addresses at both ends of a request. For this service, it knows the host names and
// builds the short URLs. For the client, it finds the real address behind any trusted proxies. The package
// reads the cluster's domains and members, and changes nothing.
package site

import (
	"cmp"
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
)

// Node is what this package needs of a *cluster.Node.
type Node interface {
	DomainSet() *fsm.DomainSet // nil without domains
}

// Config has the settings of a Site. Package httpapi documents and validates them.
type Config struct {
	BaseURL        string // without a final slash
	OwnHosts       []string
	Members        Members
	TrustedProxies []netip.Prefix
	Country        func(netip.Addr) string
	HasLinks       bool // the default domain has links already
}

// Site is the service as it appears from outside. It is safe for concurrent use.
type Site struct {
	node       Node
	baseURL    string
	baseOrigin weburl.Origin            // zero without a baseURL
	ownHost    string                   // the first of Config.OwnHosts, or localhost
	prefix     string                   // the path of baseURL, such as "/go"
	ownPaths   map[weburl.Origin]string // the origins of the default domain, each with the path that leads to this service
	members    memberOrigins
	shown      shownHosts
	trusted    []netip.Prefix
	countryOf  func(netip.Addr) string
	pages      *http.CrossOriginProtection // without authentication: the sites whose pages may send changes
}

// New returns a Site.
func New(node Node, c Config) (*Site, error) {
	s := &Site{
		node:      node,
		baseURL:   c.BaseURL,
		members:   memberOrigins{members: c.Members},
		shown:     shownHosts{isPartial: c.HasLinks},
		trusted:   c.TrustedProxies,
		countryOf: c.Country,
		ownPaths:  map[weburl.Origin]string{},
		pages:     http.NewCrossOriginProtection(),
	}

	s.ownHost = cmp.Or(cmp.Or(c.OwnHosts...), "localhost")
	for _, host := range c.OwnHosts {
		at, err := weburl.ParseAuthority(host)
		if err != nil {
			return nil, err
		}
		s.ownPaths[at] = ""
	}

	if base, err := url.Parse(c.BaseURL); err == nil && base.Host != "" {
		at, err := weburl.ParseAuthority(base.Host)
		if err != nil {
			return nil, err
		}
		s.baseOrigin = at
		s.prefix = strings.TrimRight(base.Path, "/")
		s.ownPaths[at] = s.prefix // even if the host is in OwnHosts: its other pages may be shortened
	}

	if base, err := url.Parse(weburl.Location(c.BaseURL)); err == nil && base.Host != "" {
		if err := s.pages.AddTrustedOrigin(base.Scheme + "://" + base.Host); err != nil {
			return nil, err
		}
	}
	return s, nil
}
