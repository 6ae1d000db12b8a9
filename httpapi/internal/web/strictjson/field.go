package strictjson

import (
	"encoding/json"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

// Field describes a member that a JSON object may have.
type Field struct {
	Name string
	Into any    // for json.Unmarshal
	want string // the expected type, for error messages
	most int    // elements of a list

	refusesEmpty bool
}

// maxElements bounds the lists that have no bound of their own.
const maxElements = 1000

// AtMost returns the field with a bound for the elements of its list or object. Set counts them
// before it decodes any.
func (f Field) AtMost(elements int) Field {
	f.most = elements
	return f
}

// NotEmpty returns the field for an optional string that must not be "". Such a value usually comes from an unset
// variable. If the route took it for an absent member, it would apply a default that the caller did not choose.
func (f Field) NotEmpty() Field {
	f.refusesEmpty = true
	return f
}

// isWronglyEmpty reports whether raw is the empty string, and the field refuses that.
func (f Field) isWronglyEmpty(raw []byte) bool { return f.refusesEmpty && string(raw) == `""` }

// Set stores the value of the member, or says what it should be.
func (f Field) Set(raw json.RawMessage, null Nulls) error {
	if (raw[0] == '[' || raw[0] == '{') && len(raw) > 2*f.most {
		if n, _ := Count(raw); n > f.most {
			return problem.Field(f.Name).Invalidf("at most %d elements, not %d", f.most, n)
		}
	}

	isNull := string(raw) == "null"
	switch {
	case isNull && null == NullIsAbsent:
		return nil
	case isNull && null == NullClears && f.clear():
		return nil
	case isNull || hasNullElement(raw):
		return f.refuse("")
	case f.isWronglyEmpty(raw):
		return problem.Field(f.Name).Quoted().Invalidf("it is empty: give it a value, or leave it out")
	case json.Unmarshal(raw, f.Into) == nil:
		return nil
	case raw[0] == '"':
		return f.refuse(", not a string in quotes")
	}

	integer, isWhole := asInteger(raw)
	if !isWhole || !f.isInteger() {
		return f.refuse("")
	}
	if json.Unmarshal(integer, f.Into) != nil {
		return f.refuse("; " + string(raw) + " is out of range")
	}
	return nil
}

// refuse returns an error that says what the member should be. cause may continue the sentence.
func (f Field) refuse(cause string) error {
	return problem.Field(f.Name).Quoted().Invalidf("want %s%s", f.want, cause)
}

// clear sets the member to the value that removes it, if there is one.
func (f Field) clear() bool {
	switch into := f.Into.(type) {
	case **string:
		*into = new(string)
	case **int:
		*into = new(int)
	default:
		return false
	}
	return true
}

// String describes a member that is a string. The destination is a *string, or a **string to tell whether the member
// is absent.
func String(name string, into any) Field { return Custom(name, into, "a string") }

// Strings describes a member that is a list of strings.
func Strings(name string, into any) Field { return Custom(name, into, "a list of strings") }

// Bool describes a member that is true or false.
func Bool(name string, into any) Field { return Custom(name, into, "true or false") }

// Number describes a member that is a whole number.
func Number(name string, into any) Field { return Custom(name, into, "a whole number") }

// Time describes a string that the caller passes to ParseTime.
func Time(name string, into any) Field { return Custom(name, into, wantTime) }

// Duration describes a string that the caller parses as a duration.
func Duration(name string, into any) Field { return Custom(name, into, wantDuration) }

// Custom describes a member of any type. want completes the error message "want ...".
func Custom(name string, into any, want string) Field {
	return Field{Name: name, Into: into, want: want, most: maxElements}
}

// Nulls says how null is treated.
type Nulls int

const (
	NullIsWrong Nulls = iota
	NullIsAbsent
	NullClears // like "" or 0; an error for other types
)

// Value returns the value of an optional member, or the zero value if it is absent.
func Value[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}
