package textfile

import (
	"bytes"
	"io"
)

// EndsLinesWithCR reports whether a text ends its lines with \r alone, as "CSV (Macintosh)" does. Such a text has
// a \n only in a quoted cell, or at its very end, where editors add one.
//
// The first line end cannot decide. For example, awk adds a column to a Windows file as "url\r,password\n". If that
// \r ended a line, each link would lose its password.
func EndsLinesWithCR(start []byte) bool {
	if bytes.IndexByte(start, '\n') < 0 {
		return bytes.IndexByte(start, '\r') >= 0
	}

	isQuoted, hasCR := false, false
	for _, b := range bytes.TrimRight(start, "\r\n") {
		switch {
		case b == '"':
			isQuoted = !isQuoted
		case b == '\n' && !isQuoted:
			return false
		case b == '\r' && !isQuoted:
			hasCR = true
		}
	}
	return hasCR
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
