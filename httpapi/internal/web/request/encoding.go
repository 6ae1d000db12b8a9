package request

import (
	"io"
	"net/http"
	"strings"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// EncodingFault returns why the node cannot read a body with this header's Content-Encoding, or ""
// if there is none.
func EncodingFault(header http.Header) string {
	encoding := strings.Join(header["Content-Encoding"], ", ")
	if encoding == "" || strings.EqualFold(encoding, "identity") {
		return ""
	}
	return "Content-Encoding " + problem.Truncate(encoding) + " is not supported: send the body without compression"
}

// encodedBody is a body with a Content-Encoding. It fails unless it begins like text. The header
// alone proves nothing, because some clients put their character set there.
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

	if !beginsLikeText(strictjson.WithoutMark(p[:n])) {
		return 0, problem.UnsupportedMediaType.Errorf("%s", b.fault)
	}
	return n, err
}

// beginsLikeText tells text from compressed data. JSON objects and forms begin with a name in ASCII.
// So does bzip2, but control characters follow.
func beginsLikeText(body []byte) bool {
	const nameBytes, sniffedBytes = 8, 32
	for i, c := range body[:min(len(body), sniffedBytes)] {
		isControl := c < ' ' && c != '\t' && c != '\r' && c != '\n'
		if isControl || c > '~' && i < nameBytes {
			return false
		}
	}
	return true
}
