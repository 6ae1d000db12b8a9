package upkeep

import "testing"

func TestKeptEntriesFollowTheirSize(t *testing.T) {
	growth := logGrowth{{}}
	var total logTotal
	for _, step := range []struct {
		what                   string
		samples, entries, size uint64
		want                   uint64
	}{
		{"single links", 10, 10, 200, maxKeptEntries},
		{"a restore", 20, 200, 256 << 10, minKeptEntries},
		{"a few links after it", 3, 10, 200, minKeptEntries},
		{"more links", 50, 100, 200, 4096},
		{"many links", 1000, 1000, 200, maxKeptEntries},
	} {
		for range step.samples {
			total = logTotal{total.entries + step.entries, total.bytes + step.entries*step.size}
			growth.add(total.entries, total.bytes)
		}
		if got := growth.keptEntries(); got != step.want {
			t.Errorf("after %s: %d entries are kept, want %d", step.what, got, step.want)
		}
	}
	if len(growth) > maxKeptEntries/1000+2 {
		t.Errorf("%d samples are kept, want at most %v", len(growth), maxKeptEntries/1000+2)
	}
}
