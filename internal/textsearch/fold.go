package textsearch

import (
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// optional are the marks that writers add or leave out. Other marks, such as the vowels of Indic scripts and the
// voicing marks of Japanese, make a different word.
var optional = &unicode.RangeTable{R16: []unicode.Range16{
	{Lo: 0x0300, Hi: 0x036f, Stride: 1}, // accents
	{Lo: 0x0591, Hi: 0x05bd, Stride: 1}, // Hebrew points
	{Lo: 0x05c1, Hi: 0x05c2, Stride: 1},
	{Lo: 0x0640, Hi: 0x0640, Stride: 1}, // the Arabic stroke that stretches a word
	{Lo: 0x064b, Hi: 0x065f, Stride: 1}, // Arabic vowels
	{Lo: 0xfe00, Hi: 0xfe0f, Stride: 1}, // variation selectors
}}

// substitute returns what people type for a lower-case character that has no decomposition, or "".
func substitute(r rune) string {
	switch r {
	case 'ß':
		return "ss"
	case 'æ':
		return "ae"
	case 'œ':
		return "oe"
	case 'ø':
		return "o"
	case 'ł':
		return "l"
	case 'đ':
		return "d"
	case 'ı':
		return "i"
	case 'ς':
		return "σ"
	case '\u064a': // Arabic and Persian keyboards have different codes for yeh and kaf
		return "\u06cc"
	case '\u0643':
		return "\u06a9"
	case '‘', '’':
		return "'"
	case '“', '”':
		return `"`
	case '‐', '–', '—':
		return "-"
	}
	return ""
}

// fold replaces s.value with the form that all its spellings share.
func (s *Search) fold() {
	to, ascii := s.spare[:0], true
	for rest := s.value; len(rest) > 0; {
		if c := rest[0]; c < utf8.RuneSelf {
			to, rest = append(to, c), rest[1:]
			continue
		}
		r, size := utf8.DecodeRune(rest)
		char := rest[:size]
		if size == 1 { // not UTF-8; older sites escape Latin-1
			char = utf8.AppendRune(s.char[:0], rune(rest[0]))
			r = rune(rest[0])
		}
		from := len(to)
		if parts := norm.NFKD.Properties(char).Decomposition(); parts == nil {
			to = appendFolded(to, r)
		} else {
			for _, r := range string(parts) {
				to = appendFolded(to, r)
			}
		}
		ascii = ascii && (len(to) == from || to[from] < utf8.RuneSelf && to[len(to)-1] < utf8.RuneSelf)
		rest = rest[size:]
	}
	if !ascii && norm.NFC.QuickSpan(to) < len(to) { // so that a syllable does not match a part of another one
		s.value, s.spare = norm.NFC.Append(s.value[:0], to...), to
	} else {
		s.value, s.spare = to, s.value
	}
}

func appendFolded(to []byte, r rune) []byte {
	if r >= utf8.RuneSelf && unicode.In(r, optional, unicode.Cf) {
		return to
	}
	r = unicode.ToLower(r)
	if typed := substitute(r); typed != "" {
		return append(to, typed...)
	}
	return utf8.AppendRune(to, r)
}
