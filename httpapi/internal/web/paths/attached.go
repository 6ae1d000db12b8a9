package paths

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"
)

// BareKey removes from a key the characters that mail programs, chats and word processors attach to a link. For
// example, "abc)." becomes "abc". These characters are punctuation, brackets, quotes, slashes, spaces and invisible
// characters, even if they are escaped twice. BareKey also removes text that follows the link without a space; see
// beginsText. It keeps a final "+", which requests the preview, and "_" and "-", which may belong to the key.
func BareKey(key string) string {
	if end := strings.IndexFunc(key, beginsText); end > 0 {
		key = key[:end]
	}

	if code := strings.IndexByte(key, '%'); code > 0 {
		if rest, err := url.PathUnescape(key[code:]); err == nil && strings.TrimRightFunc(rest, isAttached) == "" {
			key = key[:code]
		}
	}

	key = strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Cf, r) { // such as a zero-width space or a soft hyphen
			return -1
		}
		return r
	}, key)

	bare := strings.TrimRightFunc(key, isAttached)
	rest := key[len(bare):]
	return bare + rest[:len(rest)-len(strings.TrimLeft(rest, "_-"))]
}

// beginsText reports whether the character r marks the end of the key in a requested path. Such a character starts text
// that was attached to the link: markup, prose, or a query or fragment that some program has escaped. For example, "<"
// ends the key in "abc<br>".
//
// A space does not end the key. A visitor who requests "summer sale" has more likely mistyped an alias than meant the
// link "summer".
func beginsText(r rune) bool {
	return strings.ContainsRune("?#&<>\"[])|—\r\n", r) ||
		r >= 0x2e80 && r != utf8.RuneError && !unicode.Is(unicode.Cf, r) // from CJK Radicals Supplement
}

func isAttached(r rune) bool { return r != '+' && !unicode.IsLetter(r) && !unicode.IsDigit(r) }

// WithoutSlash removes attached text that contains a slash, because the router would take it
// for another path segment: "/abc/", "/abc/)." and "/abc</a>" all become "/abc".
func WithoutSlash(r *http.Request) *http.Request {
	path := r.URL.Path
	if last := strings.LastIndexByte(path, '/'); last > 0 {
		if markup := strings.IndexAny(path[:last], `<>"]|`); markup > 1 {
			path = path[:markup]
		}
		if query := strings.IndexAny(path, "?#"); query > 1 { // it was escaped
			path = path[:query]
		}
	}

	for end := strings.LastIndexByte(path, '/'); end > 0 && BareKey(path[end+1:]) == ""; end = strings.LastIndexByte(path, '/') {
		path = path[:end]
	}

	if len(path) == len(r.URL.Path) {
		return r
	}
	return With(r, path)
}

// WithOneSlash removes all but one of the slashes at the start of the path. Clients send two if
// their base URL ends with one. An escaped slash stays.
func WithOneSlash(r *http.Request) *http.Request {
	sent := cmp.Or(r.URL.RawPath, r.URL.Path)
	if !strings.HasPrefix(sent, "//") {
		return r
	}
	extra := len(sent) - len(strings.TrimLeft(sent, "/")) - 1
	moved := With(r, r.URL.Path[extra:])
	if r.URL.RawPath != "" {
		moved.URL.RawPath = sent[extra:]
	}
	return moved
}

// With returns the request with another path.
func With(r *http.Request, path string) *http.Request {
	moved, to := *r, *r.URL
	to.Path, to.RawPath = path, ""
	moved.URL = &to
	return &moved
}
