package weburl

import (
	"fmt"
	"net/url"
	"strings"
	"unicode/utf8"
)

// Location encodes a URL for the Location header of a redirect, as browsers encode it. The result is pure ASCII: the
// host is in Punycode, and other non-ASCII characters are percent-encoded. So are a few ASCII characters, such as "<"
// (see notInURI). Clients disagree about the character set of a header, so raw non-ASCII bytes would send many clients
// to the wrong page.
func Location(raw string) string {
	if IsURI(raw) {
		return raw
	}
	scheme, rest, _ := strings.Cut(raw, "://")
	end := strings.IndexAny(rest, "/?#")
	if end < 0 {
		end = len(rest)
	}
	return escapeURI(scheme + "://" + asciiAuthority(rest[:end]) + rest[end:])
}

// asciiAuthority converts the host in host[:port] to Punycode. It returns authority if that is
// impossible.
func asciiAuthority(authority string) string {
	if IsURI(authority) {
		return authority
	}
	host, port := CutPort(authority)
	unescaped, err := url.PathUnescape(host)
	if err != nil {
		return authority
	}
	if host, err = toASCII(unescaped); err != nil {
		return authority
	}
	return host + port
}

// notInURI marks the bytes that are encoded. Strict clients, such as Java's, refuse a redirect
// with one of the ASCII characters. The backslash stays, because browsers take it for a slash.
var notInURI = func() (set [256]bool) {
	for c := range set {
		set[c] = c >= utf8.RuneSelf || strings.ContainsRune("\"<>^`{|}", rune(c))
	}
	return set
}()

// escapeURI leaves the ASCII characters of the fragment alone, because scripts read it without
// decoding it.
func escapeURI(text string) string {
	var escaped strings.Builder
	inFragment := false
	for _, c := range []byte(text) {
		inFragment = inFragment || c == '#'
		if !notInURI[c] || inFragment && c < utf8.RuneSelf {
			escaped.WriteByte(c)
		} else {
			fmt.Fprintf(&escaped, "%%%02X", c)
		}
	}
	return escaped.String()
}

// IsURI reports whether text needs no encoding.
func IsURI(text string) bool {
	for _, c := range []byte(text) {
		if notInURI[c] {
			return false
		}
	}
	return true
}

// WithQuery adds the query of a request to that of the target, before its fragment. Parameters
// present in both are kept twice; the target decides which one counts.
func WithQuery(target, query string) string {
	var to strings.Builder
	target, fragment, hasFragment := strings.Cut(target, "#")
	to.WriteString(target)
	if at := strings.IndexByte(target, '?'); at < 0 {
		to.WriteByte('?')
	} else if last := target[len(target)-1]; at < len(target)-1 && last != '&' {
		to.WriteByte('&')
	}

	for i := range len(query) { // escape everything that a URL must not contain
		if c := query[i]; c <= ' ' || c >= 0x7f || strings.IndexByte("\"#<>\\^`{|}", c) >= 0 {
			fmt.Fprintf(&to, "%%%02X", c)
		} else {
			to.WriteByte(c)
		}
	}

	if hasFragment {
		to.WriteString("#" + fragment)
	}
	return to.String()
}
