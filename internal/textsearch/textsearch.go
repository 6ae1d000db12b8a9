// Package textsearch finds a text in URLs, titles and tags as people read them. It decodes percent escapes and
// Punycode, and ignores case, accents, width and invisible characters.
//
// Its results depend on the Unicode tables of the Go release, so the state machine must not use it to apply a command.
package textsearch

import (
	"bytes"
	"encoding/hex"
	"unicode/utf8"

	"golang.org/x/net/idna"
)

// Search looks for one text. It is not safe for concurrent use.
type Search struct {
	typed   []byte // with A-Z in lower case
	folded  []byte // empty if the text has only characters that fold drops
	differs bool   // folded is not typed

	// Scratch space.
	value, spare []byte
	char         [utf8.UTFMax]byte
}

// New returns the search for a text. Every value contains the empty text.
func New(text string) *Search {
	s := &Search{}
	s.load([]byte(text))
	s.typed = bytes.Clone(s.value)
	s.unescape(utf8.RuneSelf) // who searches for %2F does not mean every slash
	s.decodeHosts()
	s.fold()
	s.folded = bytes.Clone(s.value)
	s.differs = len(s.folded) > 0 && !bytes.Equal(s.folded, s.typed)
	return s
}

// In reports whether value contains the text, either as it is written or as it is read. It does not allocate if value
// is ASCII without Punycode, also after decoding.
func (s *Search) In(value []byte) bool {
	plain := s.load(value)
	switch {
	case bytes.Contains(s.value, s.typed):
		return true
	case plain:
		return s.differs && bytes.Contains(s.value, s.folded)
	}
	s.unescape(0)
	s.decodeHosts()
	s.fold()
	return len(s.folded) > 0 && bytes.Contains(s.value, s.folded)
}

var punycodePrefix = []byte("xn--")

// Classes of bytes.
const (
	upper   = 'a' - 'A' // the bit that makes a letter lower case
	encoded = 1         // a percent sign, or part of a character beyond ASCII
	hyphen  = 2
)

var classes = func() (classes [256]byte) {
	for c := range classes {
		switch {
		case 'A' <= c && c <= 'Z':
			classes[c] = upper
		case c == '%' || c >= utf8.RuneSelf:
			classes[c] = encoded
		case c == '-':
			classes[c] = hyphen
		}
	}
	return classes
}()

// load copies a value to s.value, with A-Z in lower case. It reports whether there is nothing to decode or fold.
func (s *Search) load(value []byte) (plain bool) {
	lower := append(s.value[:0], value...)
	var seen byte
	for i, c := range lower {
		seen |= classes[c]
		lower[i] = c | classes[c]&upper
	}
	s.value = lower
	return seen&encoded == 0 && (seen&hyphen == 0 || !bytes.Contains(lower, punycodePrefix))
}

// unescape decodes the percent escapes of the bytes from lowest on.
func (s *Search) unescape(lowest byte) {
	from, to := s.value, s.value[:0]
	for i := 0; i < len(from); i++ {
		c := from[i]
		if c == '%' && i+2 < len(from) && isHex(from[i+1]) && isHex(from[i+2]) {
			var b [1]byte
			if _, _ = hex.Decode(b[:], from[i+1:i+3]); b[0] >= lowest { // the digits are valid
				c, i = b[0]|classes[b[0]]&upper, i+2
			}
		}
		to = append(to, c)
	}
	s.value = to
}

func isHex(c byte) bool { return '0' <= c && c <= '9' || 'a' <= c && c <= 'f' }

// maxLabel is the longest part of a host name between two dots.
const maxLabel = 63

// decodeHosts decodes the parts of host names that are in Punycode, also those in the query of a URL.
func (s *Search) decodeHosts() {
	rest, to := s.value, s.spare[:0]
	for {
		at := bytes.Index(rest, punycodePrefix)
		if at < 0 {
			break
		}
		end := len(rest) - len(bytes.TrimLeft(rest[at:], "abcdefghijklmnopqrstuvwxyz0123456789-"))
		label := string(rest[at:end])
		if len(label) <= maxLabel {
			if decoded, err := idna.Punycode.ToUnicode(label); err == nil && decoded != "" {
				label = decoded
			}
		}
		rest, to = rest[end:], append(append(to, rest[:at]...), label...)
	}
	s.value, s.spare = append(to, rest...), s.value
}
