package linkfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"
)

var (
	errLongLine = fmt.Errorf("the line has more than %d bytes", MaxLine)
	errNotUTF8  = errors.New("the line is not valid UTF-8")
)

// lineReader reads lines of bounded length and counts them.
type lineReader struct {
	r    *bufio.Reader
	line int // number of the last line read
}

// skipBlank skips blank lines, and returns a sample of the text after them.
func (l *lineReader) skipBlank() ([]byte, error) {
	for {
		start := sample(l.r)
		if len(start) == 0 {
			_, err := l.r.Peek(1)
			return nil, err
		}

		skip := len(start)
		if text := bytes.TrimLeft(start, blanks); len(text) > 0 {
			skip = bytes.LastIndexByte(start[:len(start)-len(text)], '\n') + 1
		}

		l.line += bytes.Count(start[:skip], []byte("\n"))
		l.r.Discard(skip)
		if skip < len(start) {
			return bytes.Clone(sample(l.r)), nil
		}
	}
}

// nextRow returns the next line that is not blank as a row without a link.
func (l *lineReader) nextRow() (Row, error) {
	text, err := l.nextText()
	row := Row{Line: l.line, Source: bytes.Clone(text)}
	switch {
	case err == errLongLine:
		row.Fault = err
	case err != nil:
		return row, err
	case !utf8.Valid(text): // a JSON request cannot contain it unchanged
		row.Fault = errNotUTF8
	}
	return row, nil
}

// nextText returns the next line that is not blank, without surrounding white space. The result
// is valid until the next call. If the line is too long, it returns the start of the line and
// errLongLine, and the next call continues after the line.
func (l *lineReader) nextText() ([]byte, error) {
	for {
		text, err := l.nextLine()
		text = bytes.Trim(text, blanks)
		if len(text) > 0 || err != nil {
			return text, err
		}
	}
}

// nextLine returns the next line with its line ending.
func (l *lineReader) nextLine() ([]byte, error) {
	text, err := l.r.ReadSlice('\n')
	if len(text) == 0 && err != nil {
		return nil, err
	}

	l.line++
	if errors.Is(err, bufio.ErrBufferFull) {
		text = bytes.Clone(text)
		for errors.Is(err, bufio.ErrBufferFull) {
			_, err = l.r.ReadSlice('\n')
		}
		if err == nil || err == io.EOF {
			err = errLongLine
		}
	} else if len(bytes.TrimRight(text, "\r\n")) > MaxLine {
		err = errLongLine
	}

	if err == io.EOF { // the last line may lack a newline
		err = nil
	}
	return text, err
}
