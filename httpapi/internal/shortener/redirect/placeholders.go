package redirect

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
)

// placeholder matches what Shlink replaces in the targets of a domain. Clients may have escaped
// the braces. A host cannot contain one, so a visitor never chooses the site.
var placeholder = regexp.MustCompile(`/?(\{|%7[Bb])(DOMAIN|ORIGINAL_PATH)(\}|%7[Dd])`)

// originalPath returns the escaped path of a request as it was before the router shortened it.
func originalPath(r *http.Request) string {
	if sent, err := url.ParseRequestURI(r.RequestURI); err == nil {
		return sent.EscapedPath()
	}
	return r.URL.EscapedPath()
}

// fillIn replaces the placeholders {DOMAIN} and {ORIGINAL_PATH} in a target URL with the given domain and path. It
// returns "" if these values are too long for a URL.
//
// In the URL's query, the values are query-escaped. Elsewhere, fillIn avoids a double slash: "/old/{ORIGINAL_PATH}"
// becomes "/old/abc" for the path "/abc".
func fillIn(target, domain, path string) string {
	beforeFragment, _, _ := strings.Cut(target, "#")
	beforeQuery, _, _ := strings.Cut(beforeFragment, "?")
	var filled strings.Builder
	done, room := 0, weburl.MaxURL
	for _, at := range placeholder.FindAllStringIndex(target, -1) {
		start, end, value := at[0], at[1], url.PathEscape(domain)
		if strings.Contains(target[start:end], "ORIGINAL_PATH") {
			value = path
		}

		room -= len(value)
		if room < 0 {
			return ""
		}
		if start > len(beforeQuery) && start < len(beforeFragment) {
			value = url.QueryEscape(value)
		}
		if target[start] == '/' && !strings.HasPrefix(value, "/") {
			start++
		}

		filled.WriteString(target[done:start])
		filled.WriteString(value)
		done = end
	}

	return filled.String() + target[done:]
}
