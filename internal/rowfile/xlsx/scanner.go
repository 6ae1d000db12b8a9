package xlsx

import (
	"bufio"
	"encoding/xml"
	"fmt"
	"io"
)

// scanner reads the tokens of a part. It ignores name spaces, which differ between the variants
// of the format. Its memory does not depend on the size or the depth of the XML.
type scanner struct {
	start, end string // the name of the element that the token starts or ends, or ""
	text       []byte // valid until the next token
	err        error

	attrs   []xml.Attr
	depth   int
	input   tokenReader
	decoder *xml.Decoder
}

func (w *Workbook) scan(part string) *scanner {
	r, err := w.parts[part].Open() // it holds nothing but memory, so it need not be closed
	if err != nil {
		return &scanner{err: damaged(err)}
	}
	x := &scanner{input: tokenReader{Reader: bufio.NewReader(r), stop: w.limits.Stop}}
	x.decoder = xml.NewDecoder(&x.input)
	return x
}

// next reads a token. It returns false at the end, and after an error.
func (x *scanner) next() bool {
	if x.err != nil {
		return false
	}

	x.start = ""
	x.end = ""
	x.text = nil
	x.input.read = 0
	token, err := x.decoder.RawToken()
	switch t := token.(type) {
	case xml.StartElement:
		x.start, x.attrs = t.Name.Local, t.Attr
		x.depth++
	case xml.EndElement:
		x.end = t.Name.Local
		x.depth--
	case xml.CharData:
		x.text = t
	}

	switch {
	case x.input.err != nil:
		x.err = x.input.err
	case err == io.EOF && x.depth != 0:
		x.err = damaged(io.ErrUnexpectedEOF)
	case err != nil && err != io.EOF:
		x.err = damaged(fmt.Sprintf("%.200s", err))
	}

	return err == nil && x.err == nil
}

// attr returns an attribute of the element that has started, or "".
func (x *scanner) attr(name string) string {
	for _, a := range x.attrs {
		if a.Name.Local == name {
			return a.Value
		}
	}
	return ""
}

func (x *scanner) flag(name string) bool { return x.attr(name) == "1" || x.attr(name) == "true" }

// content appends the text of the current XML element to buf, and advances to the element's end. In a string
// element (<si> or <is>), only the text inside <t> elements counts. Text inside <rPh> is left out, because it
// is only a guide to the pronunciation of Japanese.
func (x *scanner) content(buf []byte) []byte {
	inText, phonetic := x.start != "si" && x.start != "is", false
	for depth := x.depth; x.next() && x.depth >= depth; {
		switch {
		case x.start == "t", x.end == "t":
			inText = x.start != ""
		case x.start == "rPh", x.end == "rPh":
			phonetic = x.start != ""
		case inText && !phonetic:
			buf = append(buf, x.text...)
			if len(buf) > maxText {
				x.err = errLongText
			}
		}
	}

	return buf
}

var errLongText = tooLarge("%d MiB in one row", maxText>>20)

// tokenReader fails once a token is too long, because package xml keeps each in memory, and once stop does.
type tokenReader struct {
	*bufio.Reader
	stop func() error
	read int // bytes of the current token
	err  error
}

func (r *tokenReader) ReadByte() (byte, error) {
	r.read++
	switch {
	case r.read > maxText:
		r.err = errLongText
	case r.Buffered() == 0 && r.stop != nil:
		r.err = r.stop()
	}

	if r.err != nil {
		return 0, r.err
	}
	return r.Reader.ReadByte()
}
