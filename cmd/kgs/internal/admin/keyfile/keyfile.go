// Package keyfile reads a list of keys as databases and spreadsheets write it, for 'kgs keys
// exclude'.
//
// A key that is misread would be issued a second time. So the reader skips only what cannot be
// a key: blank lines, headers, and the frames and footers of SQL clients. It returns every
// other line, for the cluster to judge. It never repairs a key; Hints says what seems to have
// happened to it.
//
// The first lines decide which lines are headers, and which column of a table has the keys. The
// rest is streamed.
package keyfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/internal/shortener/linkfile"
)

const (
	sampleLines  = 1000 // inspected to find the headers and the column
	maxLineBytes = 1 << 20
	maxKeyLength = 64
)

// Entry is a line that should have a key.
type Entry struct {
	Line  int    // from 1
	Text  string // without quotes and blanks; shortened if it has a Fault
	Fault string // why Text is no key of any key space; "" if it may be one
}

// Reader reads the entries of a file.
type Reader struct {
	form   Form
	lines  *bufio.Scanner
	number int    // of the last line that was scanned
	sample []line // scanned, but not returned yet

	layout  layout
	headers map[string]bool // concatenated exports repeat them
	notes   []string
	damage  damage
}

// line is a line of the file that is neither blank nor a part of a frame.
type line struct {
	number int
	text   string
}

// Open reads the start of a file, which may be compressed with gzip. column is the name or the
// number of the column with the keys. If it is "", Open finds the column, and fails if there is
// any doubt.
func Open(file io.Reader, form Form, column string) (*Reader, error) {
	text, err := linkfile.Decode(file)
	if err != nil {
		return nil, err
	}

	r := &Reader{
		form:    form,
		lines:   bufio.NewScanner(text),
		headers: map[string]bool{},
	}
	r.lines.Buffer(make([]byte, 64<<10), maxLineBytes)
	r.lines.Split(splitLines)

	for len(r.sample) < sampleLines {
		next, err := r.scan()
		if err == io.EOF {
			break
		}
		if err != nil {
			return nil, err
		}
		r.sample = append(r.sample, next)
	}

	r.layout, err = findLayout(r.sample, form, column)
	if err != nil {
		return nil, err
	}
	r.skipHeaders()
	if r.layout.isTable() && column == "" {
		r.notes = append(r.notes, fmt.Sprintf("the keys are in column %s; the other columns are ignored", r.layout.name))
	}
	return r, nil
}

// Notes says what Open has decided: which lines it skips, and which column it reads.
func (r *Reader) Notes() []string { return r.notes }

// Hints says what seems to have damaged the keys that Next has returned, and how to fix that.
func (r *Reader) Hints() []string { return r.damage.hints(r.form) }

// Next returns the next entry, or io.EOF.
func (r *Reader) Next() (Entry, error) {
	for {
		next, err := r.nextLine()
		if err != nil {
			return Entry{}, err
		}

		text, fault := r.layout.keyOf(next.text)
		entry := Entry{Line: next.number, Text: text, Fault: fault}
		if fault == "" && r.form.fits(text) {
			r.damage.addKey(text)
			return entry, nil
		}
		if r.headers[next.text] {
			continue
		}

		if fault == "" {
			entry.Fault = faultOf(text)
		}
		entry.Text = shorten(text)
		r.damage.add(r.form.diagnose(text), entry)
		return entry, nil
	}
}

func (r *Reader) nextLine() (line, error) {
	if len(r.sample) == 0 {
		return r.scan()
	}

	next := r.sample[0]
	r.sample = r.sample[1:]
	return next, nil
}

// scan reads the next line that has content.
func (r *Reader) scan() (line, error) {
	// After an error, the scanner still returns a line that was cut off.
	for r.lines.Scan() && r.lines.Err() == nil {
		r.number++
		text := r.lines.Text()
		if r.form.fits(text) || !r.isFiller(text) {
			return line{r.number, strings.TrimPrefix(text, "\ufeff")}, nil
		}
	}

	switch err := r.lines.Err(); {
	case err == nil:
		return line{}, io.EOF
	case errors.Is(err, bufio.ErrTooLong):
		return line{}, fmt.Errorf("line %d has more than %d bytes: write one key per line", r.number+1, maxLineBytes)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return line{}, errors.New("the compressed file is cut off: copy or export it again")
	default:
		return line{}, err
	}
}

// isFiller reports whether a line is blank, or something that a program prints around its rows.
func (r *Reader) isFiller(text string) bool {
	value := soleValue(text)
	if r.form.fits(value) { // an alphabet may have the hyphen, of which rules consist
		return false
	}
	return value == "" || frame.MatchString(value)
}

// splitLines is bufio.ScanLines for lines that end with \n, \r\n or \r, even within one file.
func splitLines(data []byte, atEOF bool) (advance int, text []byte, err error) {
	end := bytes.IndexAny(data, "\r\n")
	switch {
	case end < 0 && atEOF && len(data) > 0:
		return len(data), data, nil
	case end < 0:
		return 0, nil, nil
	case data[end] == '\r' && end == len(data)-1 && !atEOF: // \n may follow
		return 0, nil, nil
	case bytes.HasPrefix(data[end:], []byte("\r\n")):
		return end + 2, data[:end], nil
	}
	return end + 1, data[:end], nil
}

// faultOf says why a text is no key of any key space, or returns "". The cluster counts bytes,
// so its reason would mislead for a character that only looks like one of a key.
func faultOf(text string) string {
	if !utf8.ValidString(text) {
		return "it is not UTF-8: save the file in this encoding"
	}
	for _, c := range text {
		if c < ' ' || c > '~' {
			return fmt.Sprintf("it contains %#U, which no key does", c)
		}
	}
	if len(text) > maxKeyLength {
		return "it is longer than any key"
	}
	return ""
}

func shorten(text string) string {
	if len(text) <= maxKeyLength {
		return text
	}
	return strings.ToValidUTF8(text[:maxKeyLength], "") + "..."
}
