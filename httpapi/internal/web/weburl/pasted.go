package weburl

import (
	"errors"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// TrimInvisible removes the invisible characters that a chat or a web page has put around a copied URL, such as a
// zero-width space or a left-to-right mark. A URL that ends with such a character looks right, but leads to another
// page.
func TrimInvisible(raw string) string {
	raw = strings.TrimLeftFunc(raw, isInvisible)

	visible := strings.TrimRightFunc(raw, isInvisible)
	if last, _ := utf8.DecodeLastRuneInString(visible); last < utf8.RuneSelf {
		return visible
	}
	return strings.TrimRightFunc(raw, func(r rune) bool { return isInvisible(r) && !isShaping(r) })
}

func isInvisible(r rune) bool {
	const objectReplacement = '\ufffc'

	if r < utf8.RuneSelf {
		return false
	}
	return r == objectReplacement ||
		unicode.In(r, unicode.Cf, unicode.Variation_Selector, unicode.Other_Default_Ignorable_Code_Point)
}

// isShaping reports whether an invisible character can be a part of the letter or emoji before it.
func isShaping(r rune) bool {
	const firstTag, lastTag = '\U000e0020', '\U000e007f' // they spell the region of a flag

	return unicode.In(r, unicode.Join_Control, unicode.Variation_Selector) || firstTag <= r && r <= lastTag
}

// secondScheme matches a scheme in the place of the host. Browsers drop its colon, and proxies one
// of its slashes. It may also follow the beginning of a host, such as "www.".
var secondScheme = regexp.MustCompile(`(?i)^([a-z]+://|https?//|https?:/|[^/?#]*https?://)`)

// CheckOneScheme refuses a URL that starts with two schemes, such as https://https://example.com/. That happens when
// somebody pastes a URL into a field that already has "https://". The result is well-formed, but leads to the host
// "https".
//
// This check is not a part of ParseTarget, because links from earlier releases may have such URLs.
func CheckOneScheme(raw string) error {
	_, rest, _ := strings.Cut(raw, "://")
	mayMatch := strings.Contains(rest, "//") || strings.Contains(rest, ":/") // saves time for most URLs
	if mayMatch && secondScheme.MatchString(rest) {
		return errors.New("the URL begins with a scheme such as https:// twice: remove the first one")
	}
	return nil
}
