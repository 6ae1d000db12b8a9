package textfile

import (
	"bytes"
	"io"
)

// EndsLinesWithCR reports whether a text ends its lines with \r alone, as "CSV (Macintosh)" does. The
// first line end outside quotes decides, because a quoted cell may have line breaks of another kind.
//
// A \r in front of a separator or a space is ambiguous, because it may be left over from a Windows line end. For
// example, if awk adds a column to a Windows file, a line becomes "url\r,password\n". Ending the line at that \r
// would cut each link off from its password. So such a \r counts as a line end only if the text has no line that ends
// with \n.
func EndsLinesWithCR(start []byte) bool {
	isQuoted, sawCR := false, false
	for i, b := range start {
		switch {
		case b == '"':
			isQuoted = !isQuoted
		case isQuoted:
		case b == '\n':
			return false
		case b == '\r' && i+1 < len(start) && !bytes.ContainsAny(start[i+1:i+2], "\r\n,;|\t "):
			return true
		case b == '\r':
			sawCR = true
		}
	}
	return sawCR && !isQuoted || bytes.IndexByte(start, '\r') >= 0 && bytes.IndexByte(start, '\n') < 0
}

// WithLF returns the text of r with \n in the place of each \r\n and each other \r.
func WithLF(r io.Reader) io.Reader { return &lfReader{r: r} }

type lfReader struct {
	r       io.Reader
	afterCR bool
}

func (l *lfReader) Read(p []byte) (int, error) {
	n, err := l.r.Read(p)
	if !l.afterCR && bytes.IndexByte(p[:n], '\r') < 0 {
		return n, err
	}

	text := p[:0]
	for _, b := range p[:n] {
		switch {
		case b == '\r':
			text = append(text, '\n')
		case b != '\n' || !l.afterCR:
			text = append(text, b)
		}
		l.afterCR = b == '\r'
	}
	return len(text), err
}

// tidyLines returns a text with \n at the end of each line, and without the byte-order marks that
// concatenated files, such as a chain of certificates, have at the start of each part.
func tidyLines(text []byte) []byte {
	if EndsLinesWithCR(text) {
		text, _ = io.ReadAll(WithLF(bytes.NewReader(text))) // reading from memory cannot fail
	}

	tidy := make([]byte, 0, len(text))
	for line := range bytes.Lines(text) {
		line, ended := bytes.CutSuffix(bytes.TrimPrefix(line, []byte(ByteOrderMark)), []byte("\n"))
		tidy = append(tidy, bytes.TrimRight(line, "\r")...)
		if ended {
			tidy = append(tidy, '\n')
		}
	}
	return tidy
}
