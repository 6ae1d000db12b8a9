package rowfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/kgs-cluster/kgs/internal/jsonscan"
	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/textfile"
)

var jsonStart = lazy.Regexp(`^\s*(\{\s*["}]|\[\s*[\[{"\]])`)

// IsJSON reports whether a text starts like JSON, and not like a line with a bracket in front.
func IsJSON(start []byte) bool { return jsonStart().Match(start) }

// objects reads JSON lines, or a JSON list, whose elements are objects or single values.
type objects struct {
	in      *jsonscan.Window
	decoder *json.Decoder
	isList  bool
	isOpen  bool // the decoder has read the bracket of the list
}

func newObjects(lines *Lines, start []byte) *objects {
	in := jsonscan.NewWindow(lines.Text, lines.Number+1)
	return &objects{in: in, decoder: json.NewDecoder(in), isList: bytes.TrimLeft(start, blanks)[0] == '['}
}

func (o *objects) next() (Row, error) {
	value, err := o.nextValue()
	line := o.in.Advance(o.decoder.InputOffset())
	switch {
	case err == io.EOF, errors.Is(err, textfile.ErrEncoding):
		return Row{}, err
	case err != nil:
		return Row{}, fmt.Errorf("line %d: invalid JSON: %w", line, err)
	}

	row := Row{Line: line - bytes.Count(value, []byte("\n"))}
	switch value[0] {
	case '[':
		row.Fault = errors.New("a list is in the place of a row: want an object")
	case '{':
		row.Names = []string{}
		for name, member := range jsonscan.Parts(value) {
			if member[0] == '{' || member[0] == '[' { // it has no text that a caller could use
				member = []byte("null")
			}
			row.Names = append(row.Names, Normal(name))
			row.Cells = append(row.Cells, strings.Trim(jsonscan.Text(member), Spaces))
		}
	default:
		row.Cells = []string{strings.Trim(jsonscan.Text(value), Spaces)}
	}
	return row, nil
}

// nextValue returns the next element. Several lists may follow each other.
func (o *objects) nextValue() (value json.RawMessage, err error) {
	for o.isList && (!o.isOpen || !o.decoder.More()) {
		token, err := o.decoder.Token()
		switch {
		case err == io.EOF && o.isOpen:
			return nil, io.ErrUnexpectedEOF
		case err != nil:
			return nil, err
		case !o.isOpen && token != json.Delim('['):
			return nil, errors.New("there is more text after the list")
		}
		o.isOpen = !o.isOpen
	}

	err = o.decoder.Decode(&value)
	if err == io.EOF && o.isList {
		err = io.ErrUnexpectedEOF
	}
	return value, err
}
