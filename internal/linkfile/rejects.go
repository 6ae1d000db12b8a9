package linkfile

import (
	"fmt"
	"io"
)

// Rejects writes refused rows in the format of their file, each with its reason. Open reads the result like the
// original file, and ignores the reasons.
type Rejects struct {
	source source
	w      io.Writer
	begun  bool
}

// Rejects returns a writer of the refused rows of f. It writes nothing to w before the first row. Another goroutine
// may call Next meanwhile.
func (f *File) Rejects(w io.Writer) *Rejects { return &Rejects{source: f.source, w: w} }

// Add writes a row, of which it needs only Line and Source. reason has one line.
func (r *Rejects) Add(row Row, reason string) error {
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
