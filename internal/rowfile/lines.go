package rowfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/kgs-cluster/kgs/internal/textfile"
)

// MaxLine is the maximum size of a row in bytes.
const MaxLine = 64 << 10

const blanks = " \t\r\n"

// ErrLongLine means that a line is too long. The lines after it can still be read.
var ErrLongLine = fmt.Errorf("the line has more than %d bytes", MaxLine)

// Lines reads the lines of a result of Decode, and counts them. The size of the buffer limits a line, which is
// MaxLine unless the caller has chosen a larger buffer.
type Lines struct {
	Text   *bufio.Reader
	Number int // of the last line that was read
}

// SkipBlank skips the blank lines at the start of a file, and returns a sample of the text after them.
func (l *Lines) SkipBlank() ([]byte, error) {
	for {
		start, err := sample(l.Text)
		switch {
		case err != nil && err != io.EOF:
			return nil, err
		case len(start) == 0:
			return nil, errors.New("the file is empty")
		}

		skip := len(start)
		if text := bytes.TrimLeft(start, blanks+textfile.ByteOrderMark); len(text) > 0 {
			skip = bytes.LastIndexByte(start[:len(start)-len(text)], '\n') + 1
		}

		if skip == 0 {
			return bytes.Clone(start), nil
		}
		l.Number += bytes.Count(start[:skip], []byte("\n"))
		l.Text.Discard(skip)
	}
}

// SkipTo skips the lines before the one with this number. They must be in the sample.
func (l *Lines) SkipTo(number int) {
	for range number - 1 - l.Number {
		l.Next()
	}
}

// NextText is Next for the next line that is not blank, without the white space around it.
func (l *Lines) NextText() ([]byte, error) {
	for {
		text, err := l.Next()
		text = bytes.Trim(withoutMarks(text), blanks)
		if len(text) > 0 || err != nil {
			return text, err
		}
	}
}

// Next returns the next line with its line end. The result is valid until the next call. With ErrLongLine,
// it is the start of the line.
func (l *Lines) Next() ([]byte, error) {
	text, err := l.Text.ReadSlice('\n')
	if len(text) == 0 && err != nil {
		return nil, err
	}

	l.Number++
	if errors.Is(err, bufio.ErrBufferFull) {
		text = bytes.ToValidUTF8(text, nil) // a copy, without the half of a character at its end
		for errors.Is(err, bufio.ErrBufferFull) {
			_, err = l.Text.ReadSlice('\n')
		}
		if err == nil || err == io.EOF {
			err = ErrLongLine
		}
	} else if len(bytes.TrimRight(text, "\r\n")) > l.Text.Size()-len("\r\n") {
		err = ErrLongLine
	}

	if err == io.EOF { // the last line may lack its end
		err = nil
	}
	return text, err
}

// withoutMarks returns a line without the byte-order marks that joined files leave at its start or its end.
func withoutMarks(line []byte) []byte {
	if !bytes.Contains(line, []byte(textfile.ByteOrderMark)) {
		return line
	}
	text := bytes.TrimRight(line, "\r\n")
	return slices.Concat(bytes.Trim(text, textfile.ByteOrderMark), line[len(text):])
}
