// Package timezone finds time zones by name, and the start of their days. It embeds the zones,
// because containers and Windows have no files for them.
package timezone

import (
	"errors"
	"os"
	"strings"
	"time"
	_ "time/tzdata"

	"github.com/kgs-cluster/kgs/internal/timetext"
)

// quarter divides the offset of every zone in use, and the time of every change.
const quarter = 15 * time.Minute

const offsetLayout = "-07:00"

// ErrUnknown means that a text names no zone.
var ErrUnknown = errors.New("want a time zone such as Asia/Tokyo or UTC, or an offset in quarters of an hour such as -03:30")

// Load returns the zone with an IANA name or a fixed offset. Its String method returns the name.
func Load(name string) (*time.Location, error) {
	if at, err := time.Parse(offsetLayout, name); err == nil {
		_, seconds := at.Zone()
		// Parse accepts 24 hours, which RFC 3339 cannot express.
		if offset := time.Duration(seconds) * time.Second; offset%quarter == 0 && offset.Abs() < 24*time.Hour {
			return time.FixedZone(name, seconds), nil
		}
	}

	// "Local", and files in lower case such as "localtime", differ between machines.
	if name == "" || name[0] < 'A' || name[0] > 'Z' || name == "Local" {
		return nil, ErrUnknown
	}

	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, ErrUnknown
	}
	return zone, nil
}

// Local returns this machine's zone under a name that Load accepts. If the system does not tell
// the name, as on Windows, that is the current offset.
func Local() *time.Location {
	name, isSet := os.LookupEnv("TZ")
	if !isSet {
		name, _ = os.Readlink("/etc/localtime")
	}
	if _, below, isPath := strings.Cut(name, "zoneinfo/"); isPath {
		name = below
	}

	for _, name := range []string{strings.TrimPrefix(name, ":"), time.Now().Format(offsetLayout)} {
		if name == "Etc/UTC" || name == "+00:00" {
			break
		}
		if zone, err := Load(name); err == nil {
			return zone
		}
	}
	return time.UTC
}

// StartOfDay returns the first moment of a date. That is not always midnight: some zones skip
// or repeat it.
func StartOfDay(year int, month time.Month, day int, zone *time.Location) time.Time {
	midnight := time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
	hasBegun := func(at time.Time) bool {
		_, offset := at.Zone()
		return !at.Add(time.Duration(offset) * time.Second).Before(midnight)
	}
	start := time.Date(year, month, day, 0, 0, 0, 0, zone)
	for !hasBegun(start) {
		start = start.Add(quarter)
	}

	for hasBegun(start.Add(-quarter)) {
		start = start.Add(-quarter)
	}
	return start
}

// ParseTime is timetext.ParseTime, but a date means the start of that day in a zone.
func ParseTime(text string, zone *time.Location) (time.Time, error) {
	at, err := timetext.ParseTime(text)
	if err == nil && len(text) == len(time.DateOnly) {
		at = StartOfDay(at.Year(), at.Month(), at.Day(), zone)
	}
	return at, err
}
