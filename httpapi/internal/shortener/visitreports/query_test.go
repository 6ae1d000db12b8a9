package visitreports

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/internal/timezone"
)

func TestRanges(t *testing.T) {
	now := time.Date(2024, 11, 20, 16, 20, 0, 0, time.UTC)
	for _, c := range []struct {
		zone     string
		interval *visitInterval
		query    string
		want     string // the start, and the length of each period
	}{
		{"UTC", daily, "last=2", "2024-11-19T00:00:00Z 24h 24h"},
		{"Asia/Tokyo", daily, "last=1", "2024-11-21T00:00:00+09:00 24h"},
		{"Asia/Kathmandu", hourly, "last=2", "2024-11-20T21:00:00+05:45 1h 1h"},
		{"America/New_York", daily, "since=2024-11-02&before=2024-11-05", "2024-11-02T00:00:00-04:00 24h 25h 24h"},
		{"America/Santiago", daily, "since=2024-09-07&before=2024-09-09", "2024-09-07T00:00:00-04:00 24h 23h"},
		{"Australia/Lord_Howe", daily, "before=2024-10-07&last=1", "2024-10-06T00:00:00+10:30 23h30m"},
		{"UTC", daily, "since=2024-11-01T00:00:00-03:00&before=2024-11-03T00:00:00-03:00", "2024-11-01T03:00:00Z 21h 24h 3h"},
		{"UTC", hourly, "since=2024-11-20T10:20:00Z&before=2024-11-20T10:31:00Z", "2024-11-20T10:15:00Z 30m"},
		{"UTC", daily, "before=2024-11-19T06:00:00Z&last=2", "2024-11-18T00:00:00Z 24h 6h"},
		{"UTC", daily, "since=2024-11-20&before=9999-12-31", "2024-11-20T00:00:00Z 24h"},
		{"Asia/Tokyo", daily, "since=0001-01-01&before=2023-10-20", "2023-10-19T00:00:00+09:00 24h"},
	} {
		zone, _ := timezone.Load(c.zone)
		query, _ := url.ParseQuery(c.query)
		edges, err := c.interval.readRange(query, now.In(zone))
		if err != nil {
			t.Fatal(c.query, err)
		}
		got := edges[0].Format(time.RFC3339)
		for i, edge := range edges[1:] {
			got += " " + strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(edge.Sub(edges[i]).String())
		}
		if got != c.want {
			t.Errorf("%s in %s: %s, want %s", c.query, c.zone, got, c.want)
		}
	}
}

func TestDetailsAddUp(t *testing.T) {
	counts := map[string]uint64{"": 1}
	for i := range maxDetails + 10 {
		counts[fmt.Sprint(i)] = 2
	}
	list := detailsJSON(counts, "direct", 1000)
	want := "258 {other 487} {direct 1}"
	if got := fmt.Sprint(len(list), list[0], list[len(list)-1]); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
