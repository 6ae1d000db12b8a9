// Package timetext parses the durations and times that users write, so that commands, settings
// and routes all accept the same forms.
package timetext

import (
	"cmp"
	"errors"
	"fmt"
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

	// isoDuration has a group for each of isoUnits. Years and months have no fixed length, so they must be 0.
	isoDuration = regexp.MustCompile(`^P(?:0+Y)?(?:0+M)?(?:(\d+)W)?(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$`)
	isoUnits    = []string{"w", "d", "h", "m", "s"}
)

// ParseDuration is [time.ParseDuration] with the further units d (24 hours) and w (7 days). It
// allows spaces around units, as in "1d 12h". It also reads the durations of ISO 8601 that libraries write,
// such as "PT720H" and "P30D".
func ParseDuration(text string) (time.Duration, error) {
	if len(text) > maxDuration {
		return 0, ErrDuration
	}
	if strings.HasPrefix(text, "P") {
		text = fromISO(text)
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

// fromISO rewrites "P1DT12H" as "1d12h". It returns "" for an invalid duration.
func fromISO(text string) string {
	groups := isoDuration.FindStringSubmatch(text)
	if groups == nil {
		return ""
	}

	var plain strings.Builder
	for i, number := range groups[1:] {
		if number != "" {
			plain.WriteString(number + isoUnits[i])
		}
	}
	return plain.String()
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

// isoTime matches the ways in which libraries vary RFC 3339. Its groups are the date, the hour and minute, the
// seconds, and the hours and minutes of the zone. For example:
//
//	2027-01-31T12:00:00+0100              PHP's DATE_ISO8601
//	2027-01-31T12:00+01:00[Europe/Paris]  Java's ZonedDateTime
//	2027-01-31 12:00:00 UTC               Ruby's Time
//	2027-01-31 12:00:00.5+01              Postgres
var isoTime = regexp.MustCompile(`^(\d{4}-\d\d-\d\d)[Tt ](\d\d:\d\d)(:\d\d(?:[.,]\d+)?)? ?(?:[Zz]|UTC|([+-]\d\d)(?::?(\d\d))?)(?:\[[\w/+:-]+\])?$`)

// otherLayouts are the times of libraries that do not follow ISO 8601. Other names of zones are ambiguous.
var otherLayouts = []string{
	"Mon, 2 Jan 2006 15:04:05 GMT",   // HTTP, JavaScript's toUTCString, Flask's JSON
	"Mon, 2 Jan 2006 15:04:05 -0700", // RFC 2822
	"2006-01-02 15:04:05 -0700 UTC",  // Go's Time.String
}

// ParseTime parses a time in RFC 3339, in a variant of it (see isoTime) or in one of otherLayouts, or a date, which
// means the start of that day in UTC. It refuses a time of day without a zone, because the writer's zone is unknown.
func ParseTime(text string) (time.Time, error) {
	layout := time.RFC3339
	if len(text) == len(time.DateOnly) {
		layout = time.DateOnly
	}

	at, err := time.Parse(layout, text)
	if err == nil {
		return at, nil
	}

	for _, layout := range otherLayouts {
		if at, err := time.Parse(layout, text); err == nil {
			return at, nil
		}
	}

	if groups := isoTime.FindStringSubmatch(text); groups != nil {
		date, minute, seconds := groups[1], groups[2], cmp.Or(groups[3], ":00")
		zone := cmp.Or(groups[4], "+00") + ":" + cmp.Or(groups[5], "00")
		at, err = time.Parse(time.RFC3339, date+"T"+minute+seconds+zone)
	}
	if err != nil {
		return time.Time{}, ErrTime
	}
	return at, nil
}

// CheckExpiry returns an error if the text is a date without a time. People mean the end of that day, and programs
// its start. The error reads well after the name of a flag or a field.
func CheckExpiry(text string) error {
	day, err := time.Parse(time.DateOnly, text)
	if err != nil {
		return nil
	}
	return fmt.Errorf("a date can mean the start or the end of that day: want %s to include the day, or %s to exclude it; Z means UTC",
		day.AddDate(0, 0, 1).Format(time.RFC3339), day.Format(time.RFC3339))
}

// Format is [time.Time.Format], but returns "" for the zero time, which stands for none.
func Format(at time.Time, layout string) string {
	if at.IsZero() {
		return ""
	}
	return at.Format(layout)
}
