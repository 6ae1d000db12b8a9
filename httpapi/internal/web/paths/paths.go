// Package paths interprets the path of a request. It knows which paths belong to kgs itself, such as
// /v1/keys, and which paths can be the key of a link. It also finds the key that a visitor meant if another
// program has appended text to a short link, such as the punctuation after it.
package paths

import "strings"

// ShlinkRoot is the path of Shlink's API.
const ShlinkRoot = "/rest/v3"

// apiSegments are the first path segments that are not keys.
var apiSegments = map[string]bool{"v1": true, "rest": true, "livez": true, "readyz": true, "metrics": true, "ui": true,
	"openapi.json": true, "docs": true, "robots.txt": true, "favicon.ico": true, "health": true, "healthz": true}

// IsAPI reports whether the first segment of a path belongs to this service, and so is not the
// key of a link.
func IsAPI(path string) bool {
	segment, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return apiSegments[segment] && (segment != "rest" || IsShlink(path)) // "rest" may be an alias from an older release
}

// IsShlink reports whether a path is below /rest, and is not where a link with the key "rest"
// gets its password.
func IsShlink(path string) bool { return strings.HasPrefix(path, "/rest/") && path != "/rest/unlock" }
