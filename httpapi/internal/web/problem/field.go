package problem

import "fmt"

// Subject is a member of a body, or a parameter, that a handler refuses. Its problems state the
// field and the hint apart from the detail, so that a form can show the hint under its own label.
type Subject struct {
	name  string
	shown string // how the detail begins
}

// Field returns the subject for a member or parameter. The detail begins with its name.
func Field(name string) Subject {
	return Subject{name: name, shown: name}
}

// Quoted makes the detail begin like that of a JSON value with the wrong type.
func (s Subject) Quoted() Subject {
	s.shown = fmt.Sprintf("field %q", s.name)
	return s
}

// Value adds the refused value to the detail. For text, the format must limit the length.
func (s Subject) Value(format string, value any) Subject {
	s.shown += " " + fmt.Sprintf(format, value)
	return s
}

// Invalidf returns a problem of the kind InvalidRequest. The text is the hint.
func (s Subject) Invalidf(format string, args ...any) *Error {
	return s.refuse(InvalidRequest, fmt.Sprintf(format, args...))
}

// InvalidURLf returns a problem of the kind InvalidURL. The text is the hint.
func (s Subject) InvalidURLf(format string, args ...any) *Error {
	return s.refuse(InvalidURL, fmt.Sprintf(format, args...))
}

func (s Subject) refuse(kind *Kind, hint string) *Error {
	return &Error{
		Kind:   kind,
		Detail: s.shown + ": " + hint,
		Member: s.name,
		Hint:   hint,
	}
}

// usualFields has the field that problems of a kind are about, unless they name another one.
var usualFields = map[*Kind]string{
	InvalidURL:   "url",
	InvalidAlias: "alias",
}
