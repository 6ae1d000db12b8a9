package timetext

import (
	"strings"
	"testing"
	"time"
)

func TestParseDuration(t *testing.T) {
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{
		"0": 0, "750ms": 750 * time.Millisecond, "300 ms": 300 * time.Millisecond, "1h30m": 90 * time.Minute,
		"90d": 90 * day, "2w": 14 * day, "1w1.5d12h": 9 * day, "1d 12h": 36 * time.Hour, "-1d": -day, "0.1d": 144 * time.Minute,
	} {
		if got, err := ParseDuration(text); got != want || err != nil {
			t.Errorf("%q: got %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "90", "d", "1 2h", "1 .5d", "1.2.3d", "1e3d", "5days", "1y", "200000d", strings.Repeat("1s", 51)} {
		if got, err := ParseDuration(text); err != ErrDuration {
			t.Errorf("%q: got %v, %v; want ErrDuration", text, got, err)
		}
	}
}

func TestParseTime(t *testing.T) {
	midnight := time.Date(2027, 1, 31, 0, 0, 0, 0, time.UTC)
	for _, text := range []string{"2027-01-31", "2027-01-31T00:00:00Z", "2027-01-31T01:00:00.000+01:00"} {
		if got, err := ParseTime(text); !got.Equal(midnight) || err != nil {
			t.Errorf("%q: got %v, %v; want %v and no error", text, got, err, midnight)
		}
	}
	for _, text := range []string{"", "2027-02-30", "2027-1-31", "31.01.2027", "2027-01-31T12:00:00", "2027-01-31 12:00"} {
		if got, err := ParseTime(text); err != ErrTime {
			t.Errorf("%q: got %v, %v; want ErrTime", text, got, err)
		}
	}
}
