package linkfile

import (
	"bytes"
	"fmt"
	"io"
)

// Rejects writes refused rows in the format of their file, each with its reason. Open reads the result like the
// original file, and ignores the reasons.
type Rejects struct {
	source source
	w      io.Writer
	begun  bool
	last   []byte // the row written last
	line   int
}

// Rejects returns a writer of the refused rows of f. It writes nothing to w before the first row. Another goroutine
// may call Next meanwhile.
func (f *File) Rejects(w io.Writer) *Rejects { return &Rejects{source: f.source, w: w} }

// Add writes a row. reason has one line. If several links of a row are
// refused, it writes the row once.
func (r *Rejects) Add(row Row, reason string) error {
	if row.Link.Alias != "" && row.Line == r.line && bytes.Equal(row.Source, r.last) {
		return nil
	}
	r.line, r.last = row.Line, row.Source
	var text []byte
	if !r.begun {
		text, r.begun = r.source.Header(), true
	}
	_, err := r.w.Write(append(text, r.source.Reject(row, fmt.Sprintf("line %d: %s", row.Line, reason))...))
	return err
}

// Extension returns .csv or .jsonl, for the name of the file.
func (r *Rejects) Extension() string {
	if r.source.Header() == nil {
		return ".jsonl"
	}
	return ".csv"
}
