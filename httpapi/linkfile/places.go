package linkfile

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

// OtherKeyError is the fault of a row whose short URL has another key than the row. A spreadsheet
// turns the key 1.10 into 1.1, which may belong to another link.
type OtherKeyError struct {
	error
	Key string // in the short URL
}

// checkPlaces refuses a row that could change another link than the one that it was written for.
// In a restore, it first chooses the domains of the row's links.
func (d *draft) checkPlaces() error {
	if d.m.DomainAt == nil || d.link.Alias == "" {
		return nil
	}

	first := place{d.link.Domain, d.link.Alias}
	err := d.checkPlace(&first)
	d.link.Domain = first.domain

	for i := range d.codes.further {
		err = cmp.Or(err, d.checkPlace(&d.codes.further[i]))
	}
	return err
}

func (d *draft) checkPlace(p *place) error {
	if d.hasForeignDefault() {
		p.domain = ""
	}

	host, code := d.codes.shortURLOf(p.alias)
	home := d.homeAt(host, p.domain)

	target := d.m.domainNamed(cmp.Or(p.domain, d.m.Domain))
	if d.m.Restore {
		target = d.restoredDomain(p.domain, home)
		p.domain = storedDomain(target)
	}

	if home != "" && home != target {
		if d.m.Restore && !d.tellsDomain() {
			p.domain = storedDomain(home) // so that only those who choose this link hear of it
		}
		return d.otherDomainError(home, target)
	}

	// An import of such a file leaves its domains out, unless it has KeepDomains.
	isFromCell := d.codes.domain != "" && d.tellsDomain()
	if d.m.Restore && !d.c.exact && isFromCell && p.domain != "" && d.m.DomainAt(p.domain) == "" {
		return fmt.Errorf("the cluster has no domain %s: add it with 'kgs domains add'; if you have imported the file without its domains, use %s",
			clip(p.domain), ignoreAdvice(d.c.label(d.c.column(fieldDomain))).flag())
	}

	key := code[strings.LastIndexByte(code, '/')+1:] // the base URL may have a path
	if code != "" && p.alias != code && p.alias != key {
		err := fmt.Errorf("the short URL of the row has the key %q, not %q: correct the key, which a spreadsheet may have changed; if it is right, remove the short URL",
			clip(key), clip(p.alias))
		return &OtherKeyError{err, key}
	}
	return nil
}

// shortURLOf returns the host and the short code that the row shows for one of its links. Either may be "".
func (s *codes) shortURLOf(alias string) (host, code string) {
	short, _, _ := strings.Cut(s.short, "?")
	host, code = s.split(short)

	for _, custom := range s.custom {
		if customHost, customCode := s.split(custom); customCode == alias {
			return cmp.Or(customHost, host, s.domain), alias
		}
	}
	return cmp.Or(host, s.domain), code
}

// homeAt returns the domain that a short URL with this host belongs to, or "" if the host does not
// tell, like that of another product. named is the domain that the row names.
func (d *draft) homeAt(host, named string) string {
	if host == "" {
		return ""
	}

	name := strings.ToLower((&url.URL{Host: host}).Hostname())
	if strings.EqualFold(name, named) {
		return d.m.domainNamed(named)
	}

	home := d.m.DomainAt(host)
	if !d.c.exact || d.codes.short == "" || home != "" && home != client.DefaultDomain {
		return home
	}

	// The default domain may have had any host when kgs wrote the file. But its links come first,
	// so a second host belongs to a domain that this cluster lacks.
	d.m.defaultHost = cmp.Or(d.m.defaultHost, name)
	if home == "" && name != d.m.defaultHost && !d.tellsDomain() {
		return name
	}
	return client.DefaultDomain
}

// restoredDomain returns the domain of a restored link. Options.Domain only fills a gap.
func (d *draft) restoredDomain(named, home string) string {
	if d.tellsDomain() || home == client.DefaultDomain {
		return d.m.domainNamed(named)
	}
	return d.m.domainNamed(d.m.Domain)
}

func (d *draft) tellsDomain() bool {
	return d.tells(fieldDomain, fieldDomain) && !d.hasForeignDefault()
}

// hasForeignDefault reports whether the row comes from another shortener's export, and its link was in that shortener's
// default domain. A restore must not assume that this is the default domain of this cluster, so it treats the link's
// domain as unknown. Outside a restore, the result is false.
//
// The result is true in two cases:
//   - The row's domain is the host that all customers of the shortener share, such as bit.ly, and this cluster does not
//     serve that host.
//   - The row names no domain, which means the shortener's default. But in this cluster, the host of the row's short
//     URL is a domain other than the default.
func (d *draft) hasForeignDefault() bool {
	if !d.m.Restore || d.c.product == generic {
		return false
	}

	if named := d.m.domainNamed(d.codes.domain); named != client.DefaultDomain {
		return named == d.c.product.host && d.m.DomainAt(named) == ""
	}

	host, _ := d.codes.split(d.codes.short)
	return host != "" && storedDomain(d.m.DomainAt(host)) != ""
}

// domainNamed returns the cluster's name of a domain, which is client.DefaultDomain for "".
func (m *mapping) domainNamed(text string) string {
	if text == "" {
		return client.DefaultDomain
	}
	return cmp.Or(m.DomainAt(text), strings.ToLower(text))
}

// storedDomain returns the name of a domain as a link has it.
func storedDomain(name string) string {
	if name == client.DefaultDomain {
		return ""
	}
	return name
}

func (d *draft) otherDomainError(home, target string) error {
	advice := "use --domain " + shelltext.Join(clip(home)) + " for the rows of that domain"
	switch {
	case !d.m.keepsDomains(d.c) && d.c.has(fieldDomain):
		advice = "use --keep-domains"
	case d.tellsDomain() && (d.m.Restore || d.link.Domain != ""):
		advice = "correct its domain"
	}

	if d.c.has(fieldShort) && (d.c.has(fieldKey) || d.c.has(fieldAlias) || d.c.has(fieldCode)) {
		advice += "; if the short URL is out of date, remove it from the row"
	}
	return fmt.Errorf("the row belongs to the domain %s, but would change a link of the domain %s: %s", clip(home), clip(target), advice)
}
