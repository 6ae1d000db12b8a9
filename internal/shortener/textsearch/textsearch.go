// Package textsearch searches URLs, titles and tags for a text, comparing what a person would read rather than the
// bytes. It decodes percent escapes and Punycode, and ignores case, accents, the width of characters, and
// invisible characters.
//
// The state machine must not use this package to apply a command. The results depend on the Unicode tables of the Go
// release, so nodes built with different releases could disagree.
package textsearch

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"unicode/utf8"

	"golang.org/x/net/idna"
)

// Search looks for one text. It is not safe for concurrent use.
type Search struct {
	typed   []byte // with A-Z in lower case
	folded  []byte // empty if the text has only characters that fold drops
	differs bool   // folded is not typed
	spaced  bool   // folded has a space

	// Scratch space.
	value, spare []byte
	char         [utf8.UTFMax]byte
}

// New returns the search for a text. Every value contains the empty text.
func New(text string) *Search {
	s := &Search{}
	s.load([]byte(text))
	s.typed = bytes.Clone(s.value)
	s.read(utf8.RuneSelf) // %2F must not find every slash
	s.folded = bytes.Clone(s.value)
	s.differs = len(s.folded) > 0 && !bytes.Equal(s.folded, s.typed)
	s.spaced = bytes.IndexByte(s.folded, ' ') >= 0
	return s
}

// In reports whether value contains the text, either as it is written or as it is read. It does
// not allocate if value is ASCII without Punycode, also after decoding.
func (s *Search) In(value []byte) bool {
	plain := s.load(value)
	switch {
	case bytes.Contains(s.value, s.typed):
		return true
	case s.spaced && s.decodePluses(): // read the rest too
	case plain:
		return s.differs && bytes.Contains(s.value, s.folded)
	}
	s.read(0)
	return len(s.folded) > 0 && bytes.Contains(s.value, s.folded)
}

// read decodes and folds s.value. It keeps the escapes of bytes below lowest.
func (s *Search) read(lowest byte) {
	s.unescape(lowest)
	ascii := lowerASCII(s.value)
	if bytes.Contains(s.value, punycodePrefix) {
		s.decodeHosts()
		ascii = false
	}
	if !ascii {
		s.fold()
	}
}

// decodePluses turns the pluses in the query of a URL into spaces, and reports whether there
// are any. A value with a space is no URL.
func (s *Search) decodePluses() (found bool) {
	_, query, _ := bytes.Cut(s.value, []byte("?"))
	if len(query) == 0 || bytes.IndexByte(s.value, ' ') >= 0 {
		return false
	}
	for at := bytes.IndexByte(query, '+'); at >= 0; at = bytes.IndexByte(query, '+') {
		query[at] = ' '
		query = query[at+1:]
		found = true
	}
	return found
}

var punycodePrefix = []byte("xn--")

// load copies a value to s.value, with A-Z in lower case. It reports whether there is nothing
// to decode or fold.
func (s *Search) load(value []byte) (plain bool) {
	s.value = append(s.value[:0], value...)
	return lowerASCII(s.value) && bytes.IndexByte(s.value, '%') < 0 && !bytes.Contains(s.value, punycodePrefix)
}

// lowerASCII puts A-Z in lower case, and reports whether the text is ASCII. It takes eight
// bytes at a time, because a search passes every link through it.
func lowerASCII(text []byte) (ascii bool) {
	const ones, tops = 0x0101010101010101, 0x8080808080808080
	var seen uint64
	for ; len(text) >= 8; text = text[8:] {
		word := binary.LittleEndian.Uint64(text)
		low := word &^ tops // so the sums do not carry into the next byte
		fromA, afterZ := low+(0x80-'A')*ones, low+(0x80-'Z'-1)*ones
		binary.LittleEndian.PutUint64(text, word|(fromA&^afterZ&^word&tops)>>2)
		seen |= word
	}

	for i, c := range text {
		seen |= uint64(c)
		if 'A' <= c && c <= 'Z' {
			text[i] = c + 'a' - 'A'
		}
	}
	return seen&tops == 0
}

// unescape decodes the percent escapes of the bytes from lowest on.
func (s *Search) unescape(lowest byte) {
	rest, to := s.value, s.value[:0]
	for at := bytes.IndexByte(rest, '%'); at >= 0; at = bytes.IndexByte(rest, '%') {
		to, rest = append(to, rest[:at+1]...), rest[at+1:]
		var b [1]byte
		if len(rest) >= 2 && isHex(rest[0]) && isHex(rest[1]) {
			_, _ = hex.Decode(b[:], rest[:2]) // the digits are valid
			if b[0] >= lowest {
				to[len(to)-1], rest = b[0], rest[2:]
			}
		}
	}
	s.value = append(to, rest...)
}

func isHex(c byte) bool { return '0' <= c && c <= '9' || 'a' <= c && c <= 'f' }

// maxLabel is the longest part of a host name between two dots.
const maxLabel = 63

// decodeHosts decodes the parts of host names that are in Punycode, also those in the query of
// a URL.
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
