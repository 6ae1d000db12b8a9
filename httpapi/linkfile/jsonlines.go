package linkfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/kgs-cluster/kgs/internal/lazy"
	"github.com/kgs-cluster/kgs/internal/rowfile"
)

// jsonLines reads one JSON object per line.
type jsonLines struct {
	lines *rowfile.Lines
	*objects
}

var errNoObject = errors.New("not a JSON link: want an object")

func (j jsonLines) next() record {
	for {
		r := nextLine(j.lines)
		if r.err != nil || r.fault != nil {
			return r
		}

		switch text := withoutReason(r.source); {
		case text == nil:
			continue
		case !json.Valid(text):
			r.fault = fmt.Errorf("not a JSON link: %w", json.Unmarshal(text, new(json.RawMessage)))
		case text[0] != '{':
			r.fault = errNoObject
		default:
			r.object, r.fault = j.read(text)
		}
		return r
	}
}

func (*objects) Header() []byte { return nil }

// Reject inserts the reason as the first member of the line. If the line is not an object with
// members, the reason gets a line of its own before it.
func (*objects) Reject(row Row, reason string) []byte {
	line := jsonLine(map[string]string{reasonColumn: reason})
	text := withoutReason(row.Source)
	if members := bytes.TrimPrefix(text, []byte("{")); len(members) < len(text) &&
		json.Valid(text) &&
		!bytes.HasPrefix(bytes.Trim(members, blanks), []byte("}")) {
		line = append(line[:len(line)-len("}\n")], ',')
		text = members
	}
	return append(append(line, text...), '\n')
}

var reasonMember = lazy.Regexp(`^\{"` + reasonColumn + `":"(?:[^"\\]|\\.)*",?`)

// withoutReason undoes Reject. It returns nil if the line contains only a reason.
func withoutReason(text []byte) []byte {
	member := reasonMember().Find(text)
	switch {
	case member == nil:
		return text
	case member[len(member)-1] != ',' && string(text[len(member):]) == "}":
		return nil
	case member[len(member)-1] != ',': // Reject did not write it, or it is truncated
		return text
	}
	return append([]byte{'{'}, text[len(member):]...)
}

// jsonLine returns v as a line of JSON. It panics if v cannot be encoded.
func jsonLine(v any) []byte {
	var line bytes.Buffer
	encoder := json.NewEncoder(&line)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		panic(err)
	}
	return line.Bytes()
}
