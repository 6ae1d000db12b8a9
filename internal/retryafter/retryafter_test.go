package retryafter

import (
	"math"
	"net/http"
	"testing"
	"time"
)

func TestOf(t *testing.T) {
	now := time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)
	in := func(d time.Duration) string { return now.Add(d).Format(http.TimeFormat) }
	for _, c := range []struct {
		after, date string
		want        time.Duration
	}{
		{"", "", 0},
		{"soon", "", 0},
		{"-5", "", 0},
		{"120", in(time.Hour), 2 * time.Minute},
		{"99999999999999999999", "", math.MaxUint32 * time.Second},
		{in(time.Minute), "", time.Minute},
		{in(-time.Minute), "", 0},
		{in(time.Hour + time.Second), in(time.Hour), time.Second},
	} {
		if got := Of(http.Header{"Retry-After": {c.after}, "Date": {c.date}}, now); got != c.want {
			t.Errorf("Retry-After %q, Date %q: got %v, want %v", c.after, c.date, got, c.want)
		}
	}
}
