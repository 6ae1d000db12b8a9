package request

import (
	"encoding/base64"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/paths"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

// A cursor is a position in a list, encoded in base64. A faulty script may send a word such as "null" or "None" as its
// cursor. Such a word is valid base64 too, so the node could take it for a position, and silently skip a part of the
// list.
//
// A checksum would catch that mistake, but a node must accept the cursors of other releases, which have no checksum. So
// each list passes DecodeCursor a function that checks whether the decoded position has the right form.

// ErrCursor refuses a cursor that no page has returned.
var ErrCursor = problem.Field("cursor").Invalidf("want the unchanged next_cursor of the previous page, or no cursor for the first page")

// NewCursor returns the cursor for the page that starts at next, or nil if next is "". Cursors
// are opaque to clients.
func NewCursor(next string) *string {
	if next == "" {
		return nil
	}
	return new(base64.RawURLEncoding.EncodeToString([]byte(next)))
}

// DecodeCursor is the inverse of NewCursor. It returns ErrCursor unless isPosition accepts the
// result. An empty cursor stands for the first page.
func DecodeCursor(cursor string, isPosition func(next string) bool) (string, error) {
	cursor = strings.TrimSpace(cursor) // a script may have kept it in a file, with a line break
	if cursor == "" {
		return "", nil
	}

	// The decoder ignores line breaks, and the spare bits of the last character.
	next, err := base64.RawURLEncoding.DecodeString(cursor)
	if err != nil || base64.RawURLEncoding.EncodeToString(next) != cursor || !isPosition(string(next)) {
		return "", ErrCursor
	}
	return string(next), nil
}

// IsText reports whether a position can be a name, such as a tag or a label.
func IsText(position string) bool {
	return utf8.ValidString(position) && !strings.ContainsFunc(position, unicode.IsControl)
}

// IsLinkID reports whether a position can be the ID of a link. It accepts more than paths.IsKey,
// because a program that embeds a node can create any alias.
func IsLinkID(position string) bool {
	domain, key := fsm.SplitID(position)
	return position != "" && len(domain) <= fsm.MaxDomainName && len(key) <= paths.MaxKey && IsText(position)
}
