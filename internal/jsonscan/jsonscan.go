// Package jsonscan finds the values in JSON text without decoding them, which is several times as fast as
// encoding/json. It validates nothing.
package jsonscan

import (
	"bytes"
	"encoding/json"
	"iter"
	"unicode/utf8"
)

const blanks = " \t\r\n"

// Parts returns the names and values of the members of an object, or the elements of a list.
// text must be valid JSON.
func Parts(text []byte) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		rest := text[1:]
		next := func() []byte {
			rest = bytes.TrimLeft(rest, ",:"+blanks)
			value := First(rest)
			rest = rest[len(value):]
			return value
		}

		for value := next(); len(value) > 0; value = next() {
			name := ""
			if text[0] == '{' {
				name, value = Text(value), next()
			}
			if !yield(name, value) {
				return
			}
		}
	}
}

// First returns the value with which text starts. It is empty at the end of a list or an object, and if the
// value does not end within text.
func First(text []byte) []byte {
	if len(text) == 0 {
		return nil
	}
	if text[0] != '"' && text[0] != '[' && text[0] != '{' {
		return text[:max(bytes.IndexAny(text, ",]}"+blanks), 0)]
	}

	var n nesting
	if length, ended := n.scan(text); ended {
		return text[:length]
	}
	return nil
}

// nesting finds the end of a string, a list or an object.
type nesting struct {
	depth, deepest    int
	inString, escaped bool
}

// scan continues with more text. It returns the length of the part that belongs to the value,
// and whether that ends it.
func (n *nesting) scan(text []byte) (length int, ended bool) {
	for i, b := range text {
		switch {
		case n.escaped:
			n.escaped = false
		case n.inString && b == '\\':
			n.escaped = true
		case b == '"':
			n.inString = !n.inString
		case n.inString:
		case b == '{' || b == '[':
			n.depth++
			n.deepest = max(n.deepest, n.depth)
		case b == '}' || b == ']':
			n.depth--
		}
		if n.depth == 0 && !n.inString {
			return i + 1, true
		}
	}
	return len(text), false
}

// Text returns a valid JSON value in the form of a table cell.
func Text(value []byte) string {
	switch {
	case string(value) == "null":
		return ""
	case value[0] != '"':
		return string(value)
	case bytes.IndexByte(value, '\\') < 0 && utf8.Valid(value):
		return string(value[1 : len(value)-1])
	}
	var text string
	json.Unmarshal(value, &text) // it is a valid string
	return text
}
