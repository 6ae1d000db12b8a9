// Package retryafter reads the header Retry-After (RFC 9110, section 10.2.3).
package retryafter

import (
	"errors"
	"net/http"
	"strconv"
	"time"
)

// Of returns how long a response asks its client to wait, or 0. The header has seconds or a date. A date
// counts from the response's own Date, because the two clocks may differ, and otherwise from now.
func Of(header http.Header, now time.Time) time.Duration {
	text := header.Get("Retry-After")
	if text == "" {
		return 0
	}

	// ParseUint returns its largest number, which is 136 years, for one that is out of range.
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(seconds) * time.Second
	}

	end, err := http.ParseTime(text)
	if err != nil {
		return 0
	}
	if sent, err := http.ParseTime(header.Get("Date")); err == nil {
		now = sent
	}
	return max(end.Sub(now), 0)
}
