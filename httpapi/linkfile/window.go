package linkfile

import (
	"bytes"
	"cmp"
	"io"
	"slices"
	"strings"
)

// window is the input of a JSON decoder, into which a document can look ahead. It also counts
// lines.
type window struct {
	r    io.Reader
	text []byte // from start on
	err  error  // of r

	start int64 // the offset in the file up to which the decoder has parsed it
	line  int   // at start
	read  int64 // the offset up to which the decoder has read it
}

// advance forgets the text before an offset, and returns the line there.
func (w *window) advance(offset int64) int {
	w.line += bytes.Count(w.text[:offset-w.start], []byte("\n"))
	w.text, w.start = w.text[offset-w.start:], offset
	return w.line
}

// fill adds to the text, and reports whether it could.
func (w *window) fill() bool {
	const least = 32 << 10
	for w.err == nil && len(w.text) < maxHeld {
		if len(w.text) == cap(w.text) {
			w.text = slices.Grow(w.text, max(len(w.text), least))
		}
		var n int
		n, w.err = w.r.Read(w.text[len(w.text):min(cap(w.text), maxHeld)])
		if n > 0 {
			w.text = w.text[:len(w.text)+n]
			return true
		}
	}
	return false
}

func (w *window) Read(p []byte) (int, error) {
	if w.read == w.start+int64(len(w.text)) && !w.fill() {
		return 0, cmp.Or(w.err, errLarge)
	}
	n := copy(p, w.text[w.read-w.start:])
	w.read += int64(n)
	return n, nil
}

// nextObject looks at the next value. If that is an object, it returns its line, its depth, and
// its text, which is nil unless the object ends within maxHeld bytes. Otherwise line is 0.
func (w *window) nextObject() (text []byte, line, depth int) {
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

// endsAfter reports whether only white space follows the text that nextObject has just returned.
func (w *window) endsAfter(object []byte) bool {
	end := cap(w.text) - cap(object) + len(object)
	for len(bytes.TrimLeft(w.text[end:], blanks)) == 0 {
		end = len(w.text)
		if !w.fill() {
			return w.err == io.EOF
		}
	}
	return false
}
