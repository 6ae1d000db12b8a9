package rowfile

import (
	"bytes"
	"slices"
)

// Records joins the lines of a table into records, because a quoted cell can contain line breaks. The caller
// first peeks at a record, and then decides how many of its lines to consume. So if a quote is never closed,
// the caller can skip just that line and go on, whereas encoding/csv would lose the rest of the file.
type Records struct {
	Lines *Lines

	clean func(line []byte) []byte // returns the part of a line that belongs to the table; may be nil
	ahead []Line                   // read, but not consumed
}

// Line is a line of a table, or the error from reading it.
type Line struct {
	Text   []byte // with its line end
	Number int
	Err    error
}

// Peek returns the line with index i among those that are not consumed.
func (r *Records) Peek(i int) Line {
	for len(r.ahead) <= i {
		text, err := r.Lines.Next()
		text = withoutMarks(text)
		if r.clean != nil {
			text = r.clean(text)
		}

		if len(r.ahead) == cap(r.ahead) { // Consume uses up the capacity, so append would allocate for each line
			r.ahead = slices.Grow(r.ahead, 64)
		}
		r.ahead = append(r.ahead, Line{Text: bytes.Clone(text), Number: r.Lines.Number, Err: err})
	}
	return r.ahead[i]
}

// PeekRecord returns the record that begins with the next line, and its number of lines: 0 if a
// quote is not closed within MaxLine.
func (r *Records) PeekRecord(d *Dialect) (record []byte, lines int) {
	quotes := quoting{comma: d.Comma}
	for i := 0; ; i++ {
		line := r.Peek(i)
		if line.Err != nil || len(record)+len(line.Text) > BufferSize {
			return nil, 0
		}

		if i == 0 {
			record = slices.Clip(line.Text) // so that append leaves the line unchanged
		} else {
			record = append(record, line.Text...)
		}
		if d.Plain || !quotes.feed(d.unescape(line.Text)) {
			return record, i + 1
		}
	}
}

// Consume goes on after some lines that the caller has peeked at.
func (r *Records) Consume(count int) { r.ahead = r.ahead[count:] }
