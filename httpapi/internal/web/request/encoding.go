package request

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

// noCompression matches the values of Content-Encoding that name no compression. Some clients put their
// character set there. A list such as "utf-8, gzip" does not match.
var noCompression = regexp.MustCompile(`(?i)^(identity|(charset=)?(utf|iso|windows|cp|latin|(us-)?ascii)[^,]*)$`)

// EncodingFault returns why the node cannot read a body with this header's Content-Encoding, or ""
// if there is none.
func EncodingFault(header http.Header) string {
	encoding := strings.Join(header["Content-Encoding"], ", ")
	if encoding == "" || noCompression.MatchString(encoding) {
		return ""
	}
	return "Content-Encoding " + problem.Truncate(encoding) + " is not supported: send the body without compression"
}

// encodedBody is a body with a Content-Encoding. It fails unless it begins like text. The header
// alone proves nothing, because a proxy may have decompressed the body, and passed the header on.
type encodedBody struct {
	body    io.Reader
	fault   string
	isKnown bool // the start has been checked
}

func (b *encodedBody) Read(p []byte) (int, error) {
	n, err := b.body.Read(p)
	if b.isKnown || n == 0 {
		return n, err
	}
	b.isKnown = true

	if !beginsLikeText(p[:n]) {
		return 0, problem.UnsupportedMediaType.Errorf("%s", b.fault)
	}
	return n, err
}

// beginsLikeText tells text from compressed data, which soon has a control character or invalid UTF-8.
// bzip2 is the slowest to show that, because it begins with ten letters.
func beginsLikeText(body []byte) bool {
	const sniffedBytes = 32

	// The last character may be incomplete.
	for rest := body[:min(len(body), sniffedBytes)]; utf8.FullRune(rest); {
		c, size := utf8.DecodeRune(rest)
		isInvalid := c == utf8.RuneError && size == 1
		isControl := c < ' ' && c != '\t' && c != '\r' && c != '\n'
		if isInvalid || isControl {
			return false
		}
		rest = rest[size:]
	}
	return true
}
