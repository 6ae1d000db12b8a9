package paths

import (
	"maps"
	"slices"
	"strings"
)

// MaxKey is the maximum length of a key or an alias.
const MaxKey = 64

// keyChars are the characters of keys and aliases. Aliases from other shorteners can also have dots inside.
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

// reserved are first path segments that this service uses, or that people and programs expect it to use. They
// are in lower case; aliases must not match them in any case.
var reserved = map[string]bool{
	"account": true, "admin": true, "api": true, "assets": true, "auth": true,
	"cluster": true, "debug": true, "docs": true, "favicon": true, "health": true,
	"healthz": true, "help": true, "keys": true, "keyspaces": true, "kgs": true,
	"links": true, "livez": true, "login": true, "logout": true, "metrics": true,
	"openapi": true, "pprof": true, "preview": true, "public": true, "readyz": true,
	"rest": true, "robots": true, "signup": true, "static": true, "status": true, "token": true,
	"tokens": true, "ui": true, "v1": true, "version": true,

	"ads.txt": true, "apple-touch-icon-precomposed.png": true, "apple-touch-icon.png": true, "favicon.ico": true,
	"index.html": true, "openapi.json": true, "robots.txt": true, "sitemap.xml": true,
}

// IsReserved reports whether a word is reserved, in any case.
func IsReserved(word string) bool { return len(word) <= MaxKey && reserved[strings.ToLower(word)] }

// Reserved returns the reserved words in lower case and sorted.
func Reserved() []string { return slices.Sorted(maps.Keys(reserved)) }
