package uuidv7

import (
	"regexp"
	"testing"
	"time"
)

// The time is the one in RFC 9562, appendix A.6.
func TestKeysBeginWithTheTime(t *testing.T) {
	now := time.Date(2022, time.February, 22, 19, 22, 22, 0, time.UTC)
	form := regexp.MustCompile(`^017f22e2-79b0-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$`)

	for range 100 {
		if key := at(now); !form.MatchString(key) {
			t.Fatalf("got %s, want a match of %s", key, form)
		}
	}
}

func TestAStoppedClockRepeatsNoKey(t *testing.T) {
	for _, now := range []time.Time{{}, time.Unix(0, 0), time.Now()} {
		seen := map[string]bool{}
		for range 50_000 {
			key := at(now)
			if seen[key] {
				t.Fatalf("%s came twice at %v", key, now)
			}
			seen[key] = true
		}
	}
}
