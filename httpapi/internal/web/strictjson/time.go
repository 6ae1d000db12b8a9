package strictjson

import (
	"time"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/internal/timetext"
)

const (
	wantTime     = `a time like "2027-01-31T12:00:00Z", a date like "2027-01-31", or "" for none`
	wantDuration = `a duration like "24h", "90s" or "30d"`
)

// LastTime is the last time that RFC 3339 can express in UTC, in Unix milliseconds.
var LastTime = time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli() - 1

// ParseTime parses a time: nil if absent, 0 if "".
func ParseTime(name string, text *string) (*int64, error) {
	var ms int64
	switch {
	case text == nil:
		return nil, nil
	case *text == "":
		return &ms, nil
	}

	at, err := timetext.ParseTime(*text)
	if err != nil || at.Year() < 1970 || at.Year() > 9999 {
		return nil, problem.Field(name).Quoted().Invalidf("want %s", wantTime)
	}

	ms = min(max(at.UnixMilli(), 1), LastTime) // 0 would mean no limit; the year may differ in UTC
	return &ms, nil
}

// ParseExpiry is ParseTime for the member expires_at of voucher codes. It refuses a date without a time.
func ParseExpiry(text *string) (*int64, error) {
	if err := timetext.CheckExpiry(Value(text)); err != nil {
		return nil, problem.Field("expires_at").Invalidf("%v", err)
	}
	return ParseTime("expires_at", text)
}

const maxTTL = 100 * 365 * 24 * time.Hour

// ParseTTL parses the member ttl, the lifetime of a link or a voucher code: 0 if absent.
func ParseTTL(text *string) (time.Duration, error) {
	if text == nil {
		return 0, nil
	}
	ttl, err := timetext.ParseDuration(*text)
	if err != nil {
		return 0, problem.Field("ttl").Quoted().Invalidf("want %s", wantDuration)
	}
	if ttl < time.Millisecond || ttl > maxTTL {
		return 0, problem.Field("ttl").Invalidf("want 1 millisecond to 100 years")
	}
	return ttl, nil
}

// FormatTime formats a time of the state machine (Unix milliseconds) in RFC 3339. Times outside
// the years 1970 to 9999 become the nearest valid time.
func FormatTime(ms int64) string {
	ms = min(max(ms, 0), LastTime)
	text := time.UnixMilli(ms).UTC().AppendFormat(make([]byte, 0, 24), time.RFC3339) // package time has a fast path for it
	return string(append(text[:len(text)-1], '.', '0'+byte(ms/100%10), '0'+byte(ms/10%10), '0'+byte(ms%10), 'Z'))
}

// OptionalTime is FormatTime, but returns "" for 0.
func OptionalTime(ms int64) string {
	if ms == 0 {
		return ""
	}
	return FormatTime(ms)
}
