package display

import (
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/kgs-cluster/kgs/internal/timetext"
)

// Time formats a time in the local zone, to the second. It returns "" for the zero time.
func Time(t time.Time) string { return timetext.Format(t.Local(), time.DateTime) }

// OneLine returns the text of an error in one line. Joined errors have several.
func OneLine(err error) string {
	lines := strings.FieldsFunc(err.Error(), func(r rune) bool { return r == '\n' || r == '\r' })
	for i := range lines {
		lines[i] = strings.TrimSpace(lines[i])
	}
	return strings.Join(lines, "; ")
}

// Reword returns an error that wraps err, but has another text.
func Reword(err error, text string) error { return rewordedError{err, text} }

type rewordedError struct {
	error
	text string
}

func (e rewordedError) Error() string { return e.text }
func (e rewordedError) Unwrap() error { return e.error }

// Plural returns a count with its noun, such as "1 link" or "2 links".
func Plural[N int | int64 | uint32 | uint64](n N, one string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %ss", n, one)
}

// Thousands writes a count as 10,212.
func Thousands(n int) string {
	if n < 1000 {
		return fmt.Sprint(n)
	}
	return fmt.Sprintf("%s,%03d", Thousands(n/1000), n%1000)
}

// Enumerate joins names for a sentence: "n1", "n1 and n2", or "n1, n2 and n3".
func Enumerate(names []string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " and " + names[last]
}

// Printable replaces control characters, line breaks, and characters that change the direction
// of the following text.
func Printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r >= '\u2028' && r <= '\u202e' || r >= '\u2066' && r <= '\u2069' {
			return '?'
		}
		return r
	}, text)
}
