package backup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// An admin restores the last one, so copying the files must not change their order.
func TestListOrdersCopiesByTheTimeInTheirNames(t *testing.T) {
	dir := t.TempDir()
	day := func(n int) time.Time { return time.Date(2026, time.March, n, 12, 0, 0, 0, time.UTC) }
	for name, modified := range map[string]time.Time{
		series("kgs-ffff-").name(day(1)):      day(9),
		"by-hand.backup":                      day(2),
		series("kgs-ffff.0a0b-").name(day(3)): day(8),
		series("kgs-0000-").name(day(4)):      day(7),
	} {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, modified, modified); err != nil {
			t.Fatal(err)
		}
	}

	got := kgs.Run(t, "", "snapshot", "list", dir, "--json")
	rest := got.Stdout
	for n := 1; n <= 4; n++ {
		var found bool
		if _, rest, found = strings.Cut(rest, day(n).Format(time.RFC3339)); !found {
			t.Fatalf("got %+v, want the days 1 to 4 in order", got)
		}
	}
}
