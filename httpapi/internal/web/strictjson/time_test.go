package strictjson

import (
	"math"
	"testing"
)

func TestTimestamp(t *testing.T) {
	for ms, want := range map[int64]string{
		-1:            "1970-01-01T00:00:00.000Z",
		7:             "1970-01-01T00:00:00.007Z",
		1790000000120: "2026-09-21T14:13:20.120Z",
		math.MaxInt64: "9999-12-31T23:59:59.999Z",
	} {
		if got := FormatTime(ms); got != want {
			t.Errorf("%d: got %s, want %s", ms, got, want)
		}
	}
}
