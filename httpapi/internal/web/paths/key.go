package paths

import (
	"maps"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/lazy"
)

// MaxKey is the maximum length of a key or an alias.
const MaxKey = 64

// keyChars are the characters of keys and aliases. Aliases from other shorteners can also have
// dots inside.
var keyChars = func() (chars [256]bool) {
	for _, c := range []byte("0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_-") {
		chars[c] = true
	}
	return chars
}()

// IsKey reports whether key has the form of a link's key.
func IsKey(key string) bool {
	if len(key) < 1 || len(key) > MaxKey {
		return false
	}

	dots := false
	for i := range len(key) {
		if !keyChars[key[i]] {
			if key[i] != '.' || i == 0 || i == len(key)-1 {
				return false
			}
			dots = true
		}
	}

	return !dots || !IsReserved(key) // such as apple-touch-icon.png, which browsers often request
}

// reserved are the words that cannot be aliases: the first segments of this service's paths, and files
// that browsers and crawlers request from every host. The comparison ignores case, and the map has the
// words in lower case.
var reserved = func() map[string]bool {
	words := maps.Clone(apiSegments)
	for _, file := range []string{"ads.txt", "apple-touch-icon-precomposed.png", "apple-touch-icon.png", "index.html", "sitemap.xml"} {
		words[file] = true
	}
	return words
}()

// IsReserved reports whether a word is reserved. It ignores case.
func IsReserved(word string) bool { return len(word) <= MaxKey && reserved[strings.ToLower(word)] }

// siteFile matches further files that browsers and crawlers request from every host. They can be aliases.
var siteFile = lazy.Regexp(`(?i)^((apple-touch-icon|favicon|android-chrome|mstile)[\w-]*\.(png|ico|svg)|` +
	`browserconfig\.xml|sitemap[\w-]+\.xml|manifest\.json|\w+\.webmanifest|(app-ads|humans|llms|security)\.txt)$`)

// IsSiteFile reports whether a request for a key is most likely not that of a visitor.
func IsSiteFile(key string) bool { return strings.Contains(key, ".") && siteFile().MatchString(key) }

// Reserved returns the reserved words in lower case and sorted.
func Reserved() []string { return slices.Sorted(maps.Keys(reserved)) }

// everyday lists common words that kgs never issues as keys, because visitors would mistake such links for pages of the
// site. Users may still choose these words as aliases.
//
// Never change this list. For a request for keys, the cluster stores only the numbers of the issued keys. To answer a
// retry, a node converts these numbers to keys again, and skips the words in this list. A node with a different list
// could return different keys than the first attempt got.
var everyday = []string{
	"account", "admin", "api", "assets", "auth", "cluster", "debug", "favicon", "help", "keys", "keyspaces", "kgs", "links",
	"login", "logout", "openapi", "pprof", "preview", "public", "robots", "signup", "static", "status", "token", "tokens", "version",
}

// NotIssued returns the words that no key space issues, in lower case and sorted.
func NotIssued() []string { return slices.Sorted(slices.Values(slices.Concat(Reserved(), everyday))) }
