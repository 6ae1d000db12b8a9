package rowfile

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/kgs-cluster/kgs/internal/jsonscan"
	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/textfile"
)

// MaxDepth is the number of lists and objects that may be nested. Exports have a few levels.
const MaxDepth = 32

var errDeep = fmt.Errorf("the JSON is nested more than %d levels deep: want a list of objects, one for each row", MaxDepth)

var jsonStart = lazy.Regexp(`^\s*(\{\s*["}]|\[\s*[\[{"\]])`)

// IsJSON reports whether a text starts like JSON, and not like a line with a bracket in front.
func IsJSON(start []byte) bool { return jsonStart().Match(start) }

// JSON walks through documents that follow each other. It shows each object as a whole, so that the caller can
// take it as a row. It streams the lists and objects that the caller does not skip.
type JSON struct {
	in      *jsonscan.Window
	decoder *json.Decoder
	open    []Kind // the lists and objects around the next value
	last    Kind
}

// Kind is the type of a Value.
type Kind int

const (
	Null Kind = iota
	String
	Scalar // a number, true or false
	Object
	List
	End // of an object or a list
)

// Value is a value in JSON, or the start or the end of one.
type Value struct {
	Kind Kind
	Line int
	Name string // if it is the member of an object
	Cell string // of a String or a Scalar
	Text []byte // of an Object, and not validated; nil if it has more than jsonscan.MaxHeld bytes
}

// NewJSON reads the rest of a text.
func NewJSON(lines *Lines) *JSON {
	j := &JSON{in: jsonscan.NewWindow(lines.Text, lines.Number+1)}
	j.decoder = json.NewDecoder(j.in)
	j.decoder.UseNumber()
	return j
}

// Line returns the line up to which the text has been read.
func (j *JSON) Line() int { return j.in.Advance(j.decoder.InputOffset()) }

// Next returns the next value, or io.EOF. After an Object or a List it returns their parts, and then an End.
func (j *JSON) Next() (v Value, err error) {
	if j.last == Object { // it was left unread, so that Skip could pass it in one step
		_, err = j.decoder.Token()
	}
	if err == nil {
		v, err = j.next()
	}

	j.last = v.Kind
	switch v.Kind {
	case Object, List:
		j.open = append(j.open, v.Kind)
	case End:
		j.open = j.open[:len(j.open)-1]
	}
	return v, j.explain(err)
}

func (j *JSON) next() (v Value, err error) {
	if len(j.open) > 0 && j.open[len(j.open)-1] == Object {
		token, err := j.decoder.Token()
		if err != nil {
			return v, err
		}
		if token == json.Delim('}') {
			return Value{Kind: End}, nil
		}
		v.Name, _ = token.(string)
	}

	j.Line() // the window must start at the value
	text, line, depth := j.in.NextObject()
	if len(j.open)+depth > MaxDepth {
		return v, errDeep
	}
	if line > 0 {
		return Value{Kind: Object, Line: line, Name: v.Name, Text: text}, nil
	}

	token, err := j.decoder.Token()
	v.Line = j.Line()
	switch text, isString := token.(string); {
	case isString:
		v.Kind, v.Cell = String, text
	case token == json.Delim('[') && len(j.open) == MaxDepth:
		err = errDeep
	case token == json.Delim('['):
		v.Kind = List
	case token == json.Delim(']'):
		v.Kind = End
	case token != nil:
		v.Kind, v.Cell = Scalar, fmt.Sprint(token)
	}
	return v, err
}

// Skip passes the parts and the End of the value that Next has just returned, if it has any.
func (j *JSON) Skip() (err error) {
	switch j.last {
	case Object:
		err = j.decoder.Decode(new(json.RawMessage))
	case List:
		for err == nil && j.decoder.More() {
			j.Line()
			err = j.decoder.Decode(new(json.RawMessage))
		}
		if err == nil {
			_, err = j.decoder.Token()
		}
	default:
		return nil
	}

	err = j.explain(err)
	j.open = j.open[:len(j.open)-1]
	j.last = End
	return err
}

// EndsAfter reports whether only white space follows the Object that Next has just returned with its Text.
func (j *JSON) EndsAfter(v Value) bool { return j.in.EndsAfter(v.Text) }

// explain adds the line to an error.
func (j *JSON) explain(err error) error {
	switch {
	case err == nil, err == io.EOF && len(j.open) == 0, errors.As(err, new(textfile.Error)): // that one has its line
		return err
	case err == errDeep, err == jsonscan.ErrLarge:
		return fmt.Errorf("line %d: %w", j.Line(), err)
	case err == io.EOF:
		err = io.ErrUnexpectedEOF
	case strings.Contains(err.Error(), "'ï' looking for"): // the decoder shows only the mark's first byte
		err = errors.New("a byte-order mark begins a second file: remove it, or read each file by itself")
	}
	return fmt.Errorf("line %d: invalid JSON: %w", j.Line(), err)
}

// nextRow returns the next object of JSON lines, or of lists at the top.
func (j *JSON) nextRow() (Row, error) {
	v, err := j.Next()
	for err == nil && (v.Kind == End || v.Kind == List && len(j.open) == 1) {
		v, err = j.Next()
	}
	if err := cmp.Or(err, j.Skip()); err != nil {
		return Row{}, err
	}

	row := Row{Line: v.Line, text: v.Text}
	if v.Kind != Object {
		row.Fault = errors.New("a list or a single value is in the place of a row: want an object")
		return row, nil
	}

	for name, member := range jsonscan.Parts(v.Text) {
		if member[0] == '{' || member[0] == '[' { // it has no text that a caller could use
			member = []byte("null")
		}
		row.Names = append(row.Names, Normal(name))
		row.Cells = append(row.Cells, strings.Trim(jsonscan.Text(member), Spaces))
		row.isText = append(row.isText, member[0] == '"')
	}
	return row, nil
}
