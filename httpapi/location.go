package httpapi

import (
	"fmt"
	"net/url"
	"strings"
	"unicode/utf8"
)

// location returns a URL in the form for a header: ASCII only, with the host in Punycode and all other
// characters percent-encoded, as browsers encode them. Clients disagree about the encoding of a header, so
// non-ASCII bytes would send many of them to the wrong page. ASCII characters stay as they are.
func location(raw string) string {
	if isASCII(raw) {
		return raw
	}
	scheme, rest, _ := strings.Cut(raw, "://")
	end := strings.IndexAny(rest, "/?#")
	if end < 0 {
		end = len(rest)
	}
	return escapeNonASCII(scheme + "://" + asciiAuthority(rest[:end]) + rest[end:])
}

// asciiAuthority converts the host in host[:port] to Punycode. It returns authority if that is impossible.
func asciiAuthority(authority string) string {
	if isASCII(authority) {
		return authority
	}
	host, port := authority, ""
	if colon := strings.LastIndexByte(authority, ':'); colon >= 0 {
		host, port = authority[:colon], authority[colon:]
	}
	unescaped, err := url.PathUnescape(host)
	if err != nil {
		return authority
	}
	if host, err = hostProfile.ToASCII(unescaped); err != nil {
		return authority
	}
	return host + port
}

func escapeNonASCII(text string) string {
	var escaped strings.Builder
	for i := range len(text) {
		if c := text[i]; c < utf8.RuneSelf {
			escaped.WriteByte(c)
		} else {
			fmt.Fprintf(&escaped, "%%%02X", c)
		}
	}
	return escaped.String()
}

// isASCII runs for every redirect, so it reads eight bytes at a time. The last eight may overlap with others.
func isASCII(text string) bool {
	if len(text) < 8 {
		return strings.IndexFunc(text, func(r rune) bool { return r >= utf8.RuneSelf }) < 0
	}
	all := eightBytes(text[len(text)-8:])
	for ; len(text) >= 8; text = text[8:] {
		all |= eightBytes(text)
	}
	return all&0x8080_8080_8080_8080 == 0
}

func eightBytes(text string) uint64 {
	_ = text[7] // one bounds check
	return uint64(text[0]) | uint64(text[1])<<8 | uint64(text[2])<<16 | uint64(text[3])<<24 |
		uint64(text[4])<<32 | uint64(text[5])<<40 | uint64(text[6])<<48 | uint64(text[7])<<56
}
