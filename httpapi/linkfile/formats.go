package linkfile

import (
	"bytes"

	"github.com/kgs-cluster/kgs/internal/lazy"
)

// isRejects reports whether a file contains rejected rows.
func isRejects(start []byte) bool {
	return bytes.HasPrefix(start, []byte(reasonColumn)) || bytes.HasPrefix(start, []byte(`{"`+reasonColumn))
}

var (
	bookmarks = lazy.Regexp(`(?i)^<!DOCTYPE NETSCAPE-Bookmark-file`)
	html      = lazy.Regexp(`(?i)^<(!DOCTYPE html|!--|(html|head|body|table|div|ul|ol|p|a)\b)`)
	xml       = lazy.Regexp(`^<(\?xml|[a-z]+>)`)
	sqlDump   = lazy.Regexp("(?im)^(-- .*dump|/\\*!|(insert into|(create|drop) table( if( not)? exists)?) [\\w.`\"[\\]]+ *(\\(|;|values)|set sql_mode|pragma foreign_keys)")
)

// textFormat names a text format that cannot be a list of links, or returns "".
func textFormat(start []byte) string {
	switch {
	case bookmarks().Match(start):
		return "a file of browser bookmarks (HTML)"
	case html().Match(start):
		return "an HTML page"
	case xml().Match(start):
		return "XML"
	case sqlDump().Match(start):
		return "an SQL dump"
	}
	return ""
}
