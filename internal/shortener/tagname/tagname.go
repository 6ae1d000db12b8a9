// Package tagname normalizes tags, so that two tags that look alike are also stored alike.
//
// For example, "sale " becomes "sale". The HTTP layer does this before the tag enters the raft log. The state machine
// must not do it: nodes built with different Go releases have different Unicode tables, and could store different tags.
//
// Links from older releases may have tags that were never normalized. A filter must therefore match a tag both as
// it was typed and in its normalized form.
package tagname

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// Clean returns the form in which a new tag is stored. It normalizes the tag to NFC, removes the invisible
// characters that copy and paste can add, and leaves one plain space between words. It keeps the case. The
// result may be empty, or contain unprintable characters.
func Clean(tag string) string {
	if isPlain(tag) || !utf8.ValidString(tag) {
		return tag
	}
	tag = strings.Map(func(r rune) rune {
		if unicode.Is(stray, r) {
			return -1
		}
		return r
	}, tag)
	tag = strings.TrimFunc(tag, func(r rune) bool { return unicode.IsSpace(r) || r == nonJoiner })
	words := strings.FieldsFunc(tag, func(r rune) bool { return unicode.Is(unicode.Zs, r) })
	return norm.NFC.String(strings.Join(words, " "))
}

func isPlain(tag string) bool {
	return !strings.ContainsFunc(tag, func(r rune) bool { return r <= ' ' || r >= utf8.RuneSelf })
}

// Spellings returns the tags that a filter means: the one that was typed, and its clean form if
// that is another tag.
func Spellings(typed string) []string {
	if clean := Clean(typed); clean != typed && clean != "" {
		return []string{typed, clean}
	}
	return []string{typed}
}

// IsIn reports whether tags has one of the Spellings of a typed tag.
func IsIn(typed string, tags []string) bool {
	return slices.Contains(tags, typed) || len(tags) > 0 && slices.Contains(tags, Clean(typed))
}

// Equal reports whether two lists give a new link the same tags.
func Equal(a, b []string) bool { return slices.Equal(a, b) || slices.Equal(cleanAll(a), cleanAll(b)) }

func cleanAll(tags []string) (clean []string) {
	for _, tag := range tags {
		tag = Clean(tag)
		if !slices.Contains(clean, tag) {
			clean = append(clean, tag)
		}
	}
	return clean
}

// IsPrintable reports whether a tag has only visible characters, plain spaces, and the
// invisible characters that scripts and emoji need.
func IsPrintable(tag string) bool {
	return utf8.ValidString(tag) && !strings.ContainsFunc(tag, func(r rune) bool {
		return !unicode.IsPrint(r) && !unicode.Is(shaping, r)
	})
}

const nonJoiner = '\u200c' // the half space of Persian

// shaping are invisible characters that change how their neighbours look.
var shaping = &unicode.RangeTable{
	R16: []unicode.Range16{
		{Lo: 0x180e, Hi: 0x180e, Stride: 1},    // Mongolian vowel separator
		{Lo: nonJoiner, Hi: 0x200d, Stride: 1}, // and the joiner
	},
	R32: []unicode.Range32{{Lo: 0xe0020, Hi: 0xe007f, Stride: 1}}, // in the flags of regions
}

// stray are invisible characters that mean nothing in a tag.
var stray = &unicode.RangeTable{R16: []unicode.Range16{
	{Lo: 0x00ad, Hi: 0x00ad, Stride: 1}, // soft hyphen
	{Lo: 0x061c, Hi: 0x061c, Stride: 1}, // Arabic letter mark
	{Lo: 0x200b, Hi: 0x200b, Stride: 1}, // zero-width space
	{Lo: 0x200e, Hi: 0x200f, Stride: 1}, // marks of direction
	{Lo: 0x202a, Hi: 0x202c, Stride: 1}, // embeddings, but not the overrides, which reorder letters
	{Lo: 0x2060, Hi: 0x2060, Stride: 1}, // word joiner
	{Lo: 0x2066, Hi: 0x2069, Stride: 1}, // isolates
	{Lo: 0xfeff, Hi: 0xfeff, Stride: 1}, // byte order mark
}}
