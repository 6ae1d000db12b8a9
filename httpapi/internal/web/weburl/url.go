// Package weburl parses and encodes URLs and host names as browsers do.
//
// When it compares hosts, the package ignores case, IDNA form, percent escapes, trailing dots and the spelling of IPv6
// addresses. It treats "localhost" and all loopback addresses as one host, and ports 80 and 443 as one port. It refuses
// an IPv4 address that is not written as four decimal numbers, such as 127.1 or 0x7f000001.
//
// kgs stores a URL byte for byte, except for what [TrimInvisible] removes. Only [Location] encodes the URL, for a
// redirect.
package weburl

import (
	"errors"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/idna"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

const (
	// MaxURL is the maximum length of a URL in bytes.
	MaxURL = 2048
	// MaxAuthority is the maximum length of a host in ASCII, with a final dot and a port.
	MaxAuthority = fsm.MaxDomainName + len(".:65535")

	maxLabel = 63 // bytes between two dots of a name in the DNS
)

// Origin is a host and port as browsers interpret them.
type Origin struct {
	Host string
	Port string // "" for 80 and 443, because one usually redirects to the other
}

// ParseTarget checks the URL that a link or a webhook points to, and returns its origin.
func ParseTarget(raw string) (Origin, error) {
	if raw == "" || len(raw) > MaxURL {
		return Origin{}, errors.New("want 1 to " + strconv.Itoa(MaxURL) + " bytes")
	}

	if !isVisibleASCII(raw) {
		if !utf8.ValidString(raw) {
			return Origin{}, errors.New("the URL is not valid UTF-8")
		}
		if strings.ContainsFunc(raw, func(r rune) bool { return unicode.IsControl(r) || unicode.IsSpace(r) }) {
			return Origin{}, errors.New("the URL contains a space or a control character: percent-encode it")
		}
	}

	scheme, rest, found := strings.Cut(raw, "://")
	if !found || !(strings.EqualFold(scheme, "http") || strings.EqualFold(scheme, "https")) {
		return Origin{}, errors.New("want http:// or https://")
	}

	authority := rest
	if end := strings.IndexAny(rest, `/?#\`); end >= 0 {
		if rest[end] == '\\' { // browsers treat it as a slash, other parsers do not
			return Origin{}, errors.New(`the host contains a backslash`)
		}
		authority = rest[:end]
	}

	if strings.Contains(authority, "@") {
		return Origin{}, errors.New("user names and passwords are not accepted")
	}
	return ParseAuthority(authority)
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

// ParseAuthority parses host[:port].
func ParseAuthority(authority string) (Origin, error) {
	if len(authority) > MaxURL {
		return Origin{}, errHost
	}

	host, port := authority, ""
	if end := strings.LastIndexByte(authority, ']'); strings.HasPrefix(authority, "[") && end > 0 {
		host, port = authority[:end+1], authority[end+1:]
		if port != "" && port[0] != ':' {
			return Origin{}, errors.New("the host is not valid")
		}
		port = strings.TrimPrefix(port, ":")
	} else if colon := strings.LastIndexByte(authority, ':'); colon >= 0 {
		host, port = authority[:colon], authority[colon+1:]
	}

	port, err := CanonicalPort(port)
	if err != nil {
		return Origin{}, err
	}

	host, err = canonicalHost(host)
	return Origin{host, port}, err
}

// CanonicalPort returns a port as it is in an Origin.
func CanonicalPort(port string) (string, error) {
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

var (
	errHost  = errors.New("the host is not valid")
	errLabel = errors.New("the host has more than " + strconv.Itoa(maxLabel) + " characters between two dots")
)

// toASCII maps a host and converts it to Punycode. That takes quadratic time in the length of a
// label, so it first refuses labels that cannot fit into the DNS.
func toASCII(host string) (string, error) {
	mapped, err := hostProfile.ToUnicode(host)
	if err != nil {
		return "", errHost
	}
	if isVisibleASCII(mapped) {
		return mapped, nil
	}

	for label := range strings.SplitSeq(mapped, ".") {
		if utf8.RuneCountInString(label) > maxLabel {
			return "", errLabel
		}
	}

	if host, err = hostProfile.ToASCII(host); err != nil {
		return "", errHost
	}
	return host, nil
}

// canonicalHost returns the canonical spelling of a host; see "host parsing" in the WHATWG URL
// standard.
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
		if host, err = toASCII(unescaped); err != nil {
			return "", err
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
	addr = addr.Unmap()
	if addr.IsLoopback() || addr.IsUnspecified() {
		return "localhost"
	}
	return addr.String()
}

// endsInNumber reports whether browsers parse the host as an IPv4 address, including forms such
// as 127.1 and 0x7f000001.
func endsInNumber(host string) bool {
	last := host[strings.LastIndexByte(host, '.')+1:]
	if hex, ok := strings.CutPrefix(last, "0x"); ok {
		return strings.Trim(hex, "0123456789abcdef") == ""
	}
	return last != "" && strings.Trim(last, "0123456789") == ""
}

// IsAuthority reports whether text has the form of host[:port] in a header: only the characters
// of ASCII names and IP addresses, and a valid port. It takes less time than ParseAuthority.
func IsAuthority(text string) bool {
	const ofAddress, ofName = "0123456789abcdefABCDEF.", "ghijklmnopqrstuvwxyzGHIJKLMNOPQRSTUVWXYZ-_"
	host, port := CutPort(text)
	allowed := ofAddress + ofName
	if strings.HasPrefix(host, "[") && strings.HasSuffix(host, "]") {
		host, allowed = host[1:len(host)-1], ofAddress+":"
	}
	_, err := CanonicalPort(strings.TrimPrefix(port, ":"))
	return err == nil && host != "" && len(text) <= MaxAuthority && strings.Trim(host, allowed) == ""
}

// CutPort splits host[:port]. port includes the colon.
func CutPort(authority string) (host, port string) {
	if at := strings.LastIndexByte(authority, ':'); at > strings.LastIndexByte(authority, ']') {
		return authority[:at], authority[at:]
	}
	return authority, ""
}

// DomainName returns the stored form of a domain's name: lower-case ASCII without a port or a
// final dot.
func DomainName(text string) (string, error) {
	name, port := CutPort(text)
	_, err := CanonicalPort(strings.TrimPrefix(port, ":"))
	if err == nil && len(name) <= utf8.UTFMax*fsm.MaxDomainName && !isPlainHost(name) {
		name, err = toASCII(name)
	}

	name = strings.TrimSuffix(name, ".")
	if err != nil ||
		!fsm.IsDomainName(name) ||
		endsInNumber(name) ||
		name == "localhost" {
		return "", problem.Field("domain").Value("%.80q", text).Invalidf("want a host name such as go.example.com, without a scheme or path, of at most %d characters", fsm.MaxDomainName)
	}
	return name, nil
}
