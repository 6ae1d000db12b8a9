package textsearch

import (
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// optional are the marks that writers add or leave out. Other marks, such as the vowels of
// Indic scripts and the voicing marks of Japanese, make a different word.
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
	to := s.spare[:0]
	for rest := s.value; len(rest) > 0; {
		r, size := rune(rest[0]), 1
		if r < utf8.RuneSelf {
			to, rest = append(to, rest[0]), rest[1:]
			continue
		}
		if decoded, n := utf8.DecodeRune(rest); n > 1 { // otherwise it stays Latin-1, which older sites escape
			r, size = decoded, n
		}
		to, rest = s.appendParts(to, r), rest[size:]
	}

	if norm.NFC.QuickSpan(to) < len(to) { // compose, so that a syllable does not match a part of another one
		s.value, s.spare = norm.NFC.Append(s.value[:0], to...), to
	} else {
		s.value, s.spare = to, s.value
	}
}

// appendParts appends a character as its folded parts.
func (s *Search) appendParts(to []byte, r rune) []byte {
	char := utf8.AppendRune(s.char[:0], r)
	if isKana := 'ぁ' <= r && r <= 'ゖ' || 'ァ' <= r && r <= 'ヾ'; isKana || '一' <= r && r <= '\u9fff' { // nothing to fold
		return append(to, char...)
	}
	parts := norm.NFKD.Properties(char).Decomposition()
	if parts == nil {
		return appendFolded(to, r)
	}
	for _, part := range string(parts) {
		to = appendFolded(to, part)
	}
	return to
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
