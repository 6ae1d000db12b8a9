package jsonscan

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
)

// MaxHeld limits the bytes of a value that a Window holds.
const MaxHeld = 16 << 20

// ErrLarge means that a value has more than MaxHeld bytes.
var ErrLarge = fmt.Errorf("a JSON object or string has more than %d MiB: want a list of objects, one for each row", MaxHeld>>20)

// Window is the input of a JSON decoder, into which its user can look ahead. It also counts
// lines.
type Window struct {
	r    io.Reader
	text []byte // from start on
	err  error  // of r

	start int64 // the offset in the file up to which the decoder has parsed it
	line  int   // at start
	read  int64 // the offset up to which the decoder has read it
}

// NewWindow returns a Window on a text that starts in a line.
func NewWindow(r io.Reader, line int) *Window { return &Window{r: r, line: line} }

// Advance forgets the text before an offset, and returns the line there.
func (w *Window) Advance(offset int64) int {
	w.line += bytes.Count(w.text[:offset-w.start], []byte("\n"))
	w.text, w.start = w.text[offset-w.start:], offset
	return w.line
}

// fill adds to the text, and reports whether it could.
func (w *Window) fill() bool {
	const least = 32 << 10
	for w.err == nil && len(w.text) < MaxHeld {
		if len(w.text) == cap(w.text) {
			w.text = slices.Grow(w.text, max(len(w.text), least))
		}
		var n int
		n, w.err = w.r.Read(w.text[len(w.text):min(cap(w.text), MaxHeld)])
		if n > 0 {
			w.text = w.text[:len(w.text)+n]
			return true
		}
	}
	return false
}

func (w *Window) Read(p []byte) (int, error) {
	if w.read == w.start+int64(len(w.text)) && !w.fill() {
		return 0, cmp.Or(w.err, ErrLarge)
	}
	n := copy(p, w.text[w.read-w.start:])
	w.read += int64(n)
	return n, nil
}

// NextObject looks at the next value. If that is an object, it returns its line, its depth, and
// its text, which is nil unless the object ends within MaxHeld bytes. Otherwise line is 0.
func (w *Window) NextObject() (text []byte, line, depth int) {
	from := 0
	for ; ; from++ {
		if from == len(w.text) && !w.fill() {
			return nil, 0, 0
		}
		if !strings.ContainsRune(",:"+blanks, rune(w.text[from])) {
			break
		}
	}

	if w.text[from] != '{' {
		return nil, 0, 0
	}

	line = w.line + bytes.Count(w.text[:from], []byte("\n"))
	var n nesting
	for end := from; end < len(w.text) || w.fill(); {
		length, ended := n.scan(w.text[end:])
		end += length
		if ended {
			return w.text[from:end], line, n.deepest
		}
	}
	return nil, line, n.deepest
}

// EndsAfter reports whether only white space follows the text that NextObject has just returned.
func (w *Window) EndsAfter(object []byte) bool {
	end := cap(w.text) - cap(object) + len(object)
	for len(bytes.TrimLeft(w.text[end:], blanks)) == 0 {
		end = len(w.text)
		if !w.fill() {
			return w.err == io.EOF
		}
	}
	return false
}
