package timezone

import (
	"testing"
	"time"
)

func TestDatesInZones(t *testing.T) {
	for _, c := range [][3]string{
		{"Asia/Kathmandu", "2024-05-01", "2024-05-01T00:00:00+05:45"},
		{"-03:30", "2024-05-01", "2024-05-01T00:00:00-03:30"},
		{"America/Santiago", "2024-09-08", "2024-09-08T01:00:00-03:00"}, // no midnight
		{"Africa/Cairo", "2024-04-26", "2024-04-26T01:00:00+03:00"},
		{"America/Havana", "2024-11-03", "2024-11-03T00:00:00-04:00"}, // two of them
		{"Atlantic/Azores", "2024-10-27", "2024-10-27T00:00:00Z"},
		{"Asia/Tokyo", "2024-05-01T12:00:00Z", "2024-05-01T12:00:00Z"},
	} {
		zone, err := Load(c[0])
		if err != nil {
			t.Fatal(c[0], err)
		}
		if at, err := ParseTime(c[1], zone); err != nil || at.Format(time.RFC3339) != c[2] {
			t.Errorf("%v: got %v, %v; want Format(time.RFC3339) = %q and no error",
				c, at, err, c[2])
		}
	}
	for _, name := range []string{"", "Local", "localtime", "Tokyo", "+05:20", "+24:00", "-24:00", "+23:60", "9", "Asia", "Asia/../UTC"} {
		if _, err := Load(name); err == nil {
			t.Errorf("%q is a zone", name)
		}
	}
}

func TestLocal(t *testing.T) {
	for value, want := range map[string]string{"Asia/Tokyo": "Asia/Tokyo", ":/usr/share/zoneinfo/Europe/Oslo": "Europe/Oslo", "Etc/UTC": "UTC"} {
		t.Setenv("TZ", value)
		if Local().String() != want {
			t.Errorf("TZ=%s: got %s, want %q", value, Local(), want)
		}
	}
}
