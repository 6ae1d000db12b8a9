// Package timetext parses the durations and times that users write, so that commands, settings
// and routes all accept the same forms.
package timetext

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// The errors of this package. They read well after the name of a flag or a field.
var (
	ErrDuration = errors.New("want a duration, such as 30s, 1h30m or 90d")
	ErrTime     = errors.New("want a date such as 2027-01-31, or a time with its zone such as 2027-01-31T12:00:00Z")
)

// maxDuration limits the work on a text, in bytes.
const maxDuration = 100

var (
	days       = regexp.MustCompile(`[0-9.]+[dw]`)
	twoNumbers = regexp.MustCompile(`[0-9.] +[0-9.]`)
)

// ParseDuration is [time.ParseDuration] with the further units d (24 hours) and w (7 days). It
// allows spaces around units, as in "1d 12h".
func ParseDuration(text string) (time.Duration, error) {
	if len(text) > maxDuration {
		return 0, ErrDuration
	}
	d, err := time.ParseDuration(text)
	if err != nil && !twoNumbers.MatchString(text) { // "1 2h" is invalid, not 12h
		d, err = time.ParseDuration(days.ReplaceAllStringFunc(strings.ReplaceAll(text, " ", ""), inHours))
	}
	if err != nil {
		return 0, ErrDuration
	}
	return d, nil
}

// inHours converts a number of days or weeks. It leaves an invalid number as it is.
func inHours(part string) string {
	n, err := strconv.ParseFloat(part[:len(part)-1], 64)
	if err != nil {
		return part
	}

	n *= 24
	if part[len(part)-1] == 'w' {
		n *= 7
	}
	return strconv.FormatFloat(n, 'f', -1, 64) + "h"
}

// ParseTime parses a time in RFC 3339, or a date, which means the start of that day in UTC. It
// refuses a time of day without a zone, because the writer's zone is unknown.
func ParseTime(text string) (time.Time, error) {
	layout := time.RFC3339
	if len(text) == len(time.DateOnly) {
		layout = time.DateOnly
	}
	at, err := time.Parse(layout, text)
	if err != nil {
		return time.Time{}, ErrTime
	}
	return at, nil
}

// Format is [time.Time.Format], but returns "" for the zero time, which stands for none.
func Format(at time.Time, layout string) string {
	if at.IsZero() {
		return ""
	}
	return at.Format(layout)
}
