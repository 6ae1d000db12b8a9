package linkfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/internal/shelltext"
)

// Message is an error or a note as data, for a front end that has no flags.
type Message struct {
	Cause  string   `json:"cause"`            // what has happened, and perhaps how to correct the file
	Advice []Advice `json:"advice,omitempty"` // the options that help; each is an alternative
}

// Advice is a change of one option.
type Advice struct {
	When   string `json:"when,omitempty"` // in which case it helps, such as "if each line is one URL"
	Option string `json:"option"`         // map, ignore, format, domain, keep_codes, keep_domains, keep_history, sheet or hidden_rows
	Column string `json:"column,omitempty"`
	Value  string `json:"value,omitempty"` // the field, the format, the sheet, "true" or "false"; "" if the user must choose it
	IsOff  bool   `json:"off,omitempty"`   // the option should be left out
}

// mapAdvice advises Options.Map. column or field is "" if the user must choose it.
func mapAdvice(column, field string) Advice {
	return Advice{Option: "map", Column: column, Value: field}
}

func ignoreAdvice(column string) Advice { return Advice{Option: "ignore", Column: column} }

// limitsLink reports whether a field says how often or when a link works. No message advises to ignore its column,
// because a link that is used up or has expired would then work again.
func limitsLink(field string) bool {
	return field == fieldVisits || field == fieldTotal || field == fieldLimit || field == fieldExpires || field == fieldStarts
}

// urlAdvice advises to take the targets from one of some columns.
func urlAdvice(columns []string) (advice []Advice) {
	for _, column := range columns {
		advice = append(advice, mapAdvice(column, fieldURL))
	}
	return advice
}

func (a Advice) when(condition string) Advice {
	a.When = condition
	return a
}

// flag returns the advice as a flag of 'kgs links import'.
func (a Advice) flag() string {
	switch a.Option {
	case "map":
		return "--map " + shelltext.Join(clip(cmp.Or(a.Column, "COLUMN"))+"="+cmp.Or(a.Value, "FIELD"))
	case "ignore":
		return "--ignore " + shelltext.Join(clip(a.Column))
	case "format":
		return "--from " + a.Value
	case "sheet":
		return "--sheet " + shelltext.Join(clip(a.Value))
	}
	return strings.TrimSuffix("--"+strings.ReplaceAll(a.Option, "_", "-")+"="+a.Value, "=")
}

// String returns the message with the flags of 'kgs links import'.
func (m Message) String() string {
	text := m.Cause
	for i, a := range m.Advice {
		verb := "use "
		if a.IsOff {
			verb = "leave out "
		}

		switch {
		case a.When != "":
			text += "; " + a.When + ", " + verb
		case i > 0:
			text += " or "
		case strings.Contains(m.Cause, ": "): // the cause has a remedy of its own
			text += ", or " + verb
		default:
			text += ": " + verb
		}
		text += a.flag()
	}
	return text
}

// advisedError is an error whose text has flags.
type advisedError struct {
	text    string
	message Message
	cause   error
}

func (e *advisedError) Error() string { return e.text }

func (e *advisedError) Unwrap() error { return e.cause }

// advise adds advice to an error, before any that it has.
func advise(err error, advice ...Advice) error {
	m := MessageOf(err)
	m.Advice = slices.Concat(advice, m.Advice)
	return &advisedError{text: m.String(), message: m, cause: err}
}

// optionError says that the user has set an option that cannot be applied.
func optionError(option Advice, format string, args ...any) error {
	cause := fmt.Sprintf(format, args...)
	return &advisedError{
		text:    option.flag() + ": " + cause,
		message: Message{Cause: fmt.Sprintf("%q: %s", clip(option.Column), cause)},
	}
}

// MessageOf returns an error of this package as data.
func MessageOf(err error) Message {
	advised, ok := errors.AsType[*advisedError](err)
	if !ok {
		return Message{Cause: err.Error()}
	}

	// The errors around it add the line or the sheet.
	cause := strings.Replace(err.Error(), advised.text, advised.message.Cause, 1)
	return Message{Cause: cause, Advice: advised.message.Advice}
}
