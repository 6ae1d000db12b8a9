package httpapi

import (
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"path"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/idna"

	"github.com/kgs-cluster/kgs/fsm"
)

const maxURL = 2048 // bytes

// origin is a host and port as browsers interpret them.
type origin struct {
	host string
	port string // "" for 80 and 443, because one usually redirects to the other
}

// ownOrigins are the addresses of this service, each with the path below which it is reached, such as "/go". A
// link to one of them would redirect to another redirect, possibly forever.
type ownOrigins struct {
	paths   map[origin]string // of the default domain
	domains func() *fsm.DomainSet
}

func (own ownOrigins) has(at origin) bool {
	_, ok := own.paths[at]
	return ok
}

func (own ownOrigins) hasHost(host string) bool {
	for at := range own.paths {
		if at.host == host {
			return true
		}
	}
	return false
}

func newOwnOrigins(baseURL string, hosts []string) (ownOrigins, error) {
	own := ownOrigins{map[origin]string{}, func() *fsm.DomainSet { return nil }}
	if u, err := url.Parse(baseURL); err == nil && u.Host != "" {
		o, err := parseAuthority(u.Host)
		if err != nil {
			return own, err
		}
		own.paths[o] = pathOf(baseURL)
	}
	for _, host := range hosts {
		o, err := parseAuthority(host)
		if err != nil {
			return own, err
		}
		if !own.has(o) { // keeps the base URL's path: other pages on its host may be shortened
			own.paths[o] = ""
		}
	}
	return own, nil
}

// checkURL checks the target of a link. It never changes the URL: a valid one is stored byte for byte.
func (own ownOrigins) checkURL(raw string, r *http.Request) error {
	target, err := parseTarget(raw)
	if err != nil {
		return refusef(kindInvalidURL, "%v", err)
	}
	prefix, isOwn := own.paths[target]
	if !isOwn {
		here, err := parseAuthority(r.Host)
		isOwn = err == nil && target == here || (target.port == "" || target.port == here.port) && domainAt(own.domains(), target.host) != ""
	}
	if isOwn && isBelow(raw, prefix) && r.Context().Value(repeatKey{}) == nil {
		return refusef(kindInvalidURL, "the URL points to this service itself")
	}
	return nil
}

// isBelow reports whether the path of a valid URL is prefix or below it, as browsers and proxies interpret it.
func isBelow(raw, prefix string) bool {
	_, rest, _ := strings.Cut(raw, "://")
	if end := strings.IndexAny(rest, "?#"); end >= 0 {
		rest = rest[:end]
	}
	_, to, _ := strings.Cut(rest, "/")
	if unescaped, err := url.PathUnescape(to); err == nil {
		to = unescaped
	}
	to = path.Clean("/" + strings.ReplaceAll(to, `\`, "/"))
	return strings.HasPrefix(to+"/", prefix+"/")
}

func parseTarget(raw string) (origin, error) {
	if raw == "" || len(raw) > maxURL {
		return origin{}, errors.New("want 1 to " + strconv.Itoa(maxURL) + " bytes")
	}
	if !isVisibleASCII(raw) {
		if !utf8.ValidString(raw) {
			return origin{}, errors.New("the URL is not valid UTF-8")
		}
		if strings.ContainsFunc(raw, func(r rune) bool { return unicode.IsControl(r) || unicode.IsSpace(r) }) {
			return origin{}, errors.New("the URL contains a space or a control character: percent-encode it")
		}
	}
	scheme, rest, found := strings.Cut(raw, "://")
	if !found || !(strings.EqualFold(scheme, "http") || strings.EqualFold(scheme, "https")) {
		return origin{}, errors.New("want http:// or https://")
	}
	authority := rest
	if end := strings.IndexAny(rest, `/?#\`); end >= 0 {
		if rest[end] == '\\' { // browsers treat it as a slash, other parsers do not
			return origin{}, errors.New(`the host contains a backslash`)
		}
		authority = rest[:end]
	}
	if strings.Contains(authority, "@") {
		return origin{}, errors.New("user names and passwords are not accepted")
	}
	return parseAuthority(authority)
}

// isVisibleASCII is a fast check that nearly every URL passes.
func isVisibleASCII(text string) bool {
	for i := range len(text) {
		if c := text[i]; c <= ' ' || c >= 0x7f {
			return false
		}
	}
	return true
}

// parseAuthority parses host[:port].
func parseAuthority(authority string) (origin, error) {
	host, port := authority, ""
	if end := strings.LastIndexByte(authority, ']'); strings.HasPrefix(authority, "[") && end > 0 {
		host, port = authority[:end+1], authority[end+1:]
		if port != "" && port[0] != ':' {
			return origin{}, errors.New("the host is not valid")
		}
		port = strings.TrimPrefix(port, ":")
	} else if colon := strings.LastIndexByte(authority, ':'); colon >= 0 {
		host, port = authority[:colon], authority[colon+1:]
	}
	port, err := canonicalPort(port)
	if err != nil {
		return origin{}, err
	}
	host, err = canonicalHost(host)
	return origin{host, port}, err
}

func canonicalPort(port string) (string, error) {
	if port == "" {
		return "", nil
	}
	for i := range len(port) {
		if port[i] < '0' || port[i] > '9' {
			return "", errors.New("the port is not a number")
		}
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil || number == 0 {
		return "", errors.New("the port is not a number from 1 to 65535")
	}
	if number == 80 || number == 443 {
		return "", nil
	}
	return strconv.FormatUint(number, 10), nil
}

// hostProfile maps host names as browsers do (UTS 46) and allows underscores.
var hostProfile = idna.New(idna.MapForLookup(), idna.StrictDomainName(false), idna.CheckHyphens(false), idna.Transitional(false))

var errHost = errors.New("the host is not valid")

// canonicalHost returns the canonical spelling of a host; see "host parsing" in the WHATWG URL standard.
func canonicalHost(host string) (string, error) {
	if inner, ok := strings.CutPrefix(host, "["); ok {
		inner, closed := strings.CutSuffix(inner, "]")
		addr, err := netip.ParseAddr(inner)
		if err != nil || !closed || !addr.Is6() || addr.Zone() != "" {
			return "", errHost
		}
		return canonicalAddr(addr), nil
	}
	if !isPlainHost(host) {
		unescaped, err := url.PathUnescape(host)
		if err != nil || !utf8.ValidString(unescaped) {
			return "", errHost
		}
		if host, err = hostProfile.ToASCII(unescaped); err != nil {
			return "", errHost
		}
		if !isVisibleASCII(host) || strings.ContainsAny(host, `"#%/:<>?@[\]^{|}`+"`") {
			return "", errHost
		}
	}
	host = strings.TrimSuffix(host, ".")
	if host == "" {
		return "", errors.New("the URL has no host")
	}
	if host == "localhost" || strings.HasSuffix(host, ".localhost") {
		return "localhost", nil
	}
	if !endsInNumber(host) {
		return host, nil
	}
	addr, err := netip.ParseAddr(host) // accepts only four decimal numbers
	if err != nil {
		return "", errHost
	}
	return canonicalAddr(addr), nil
}

// isPlainHost reports whether host is already in the form that hostProfile returns.
func isPlainHost(host string) bool {
	for i := range len(host) {
		if c := host[i]; !('a' <= c && c <= 'z' || '0' <= c && c <= '9' || c == '.' || c == '-' || c == '_') {
			return false
		}
	}
	return !strings.Contains(host, "xn--") // Punycode may be invalid
}

func canonicalAddr(addr netip.Addr) string {
	if addr = addr.Unmap(); addr.IsLoopback() || addr.IsUnspecified() {
		return "localhost"
	}
	return addr.String()
}

// endsInNumber reports whether browsers parse the host as an IPv4 address, including forms such as 127.1 and
// 0x7f000001.
func endsInNumber(host string) bool {
	last := host[strings.LastIndexByte(host, '.')+1:]
	if hex, ok := strings.CutPrefix(last, "0x"); ok {
		return strings.Trim(hex, "0123456789abcdef") == ""
	}
	return last != "" && strings.Trim(last, "0123456789") == ""
}
