package serve

import "testing"

// The limit always leaves some space above the live memory.
func TestMemoryLimitLeavesRoom(t *testing.T) {
	last := int64(0)
	for live := int64(0); live < 4<<30; live += 1 << 20 {
		limit := memoryLimit(live)
		if limit < last || limit < memoryTarget || limit < live*5/4 || limit > max(memoryTarget, live*5/4+memoryTarget/4) {
			t.Fatalf("%d of %d", limit, live)
		}
		last = limit
	}
	if memoryLimit(100<<20) != memoryTarget {
		t.Errorf("%d with 100 MB alive", memoryLimit(100<<20))
	}
}

func TestCacheSize(t *testing.T) {
	for mib, want := range map[int]int64{64: 256, 320: 768} {
		if got := memoryFor(mib) >> 20; got != want || checkCache(mib) != nil {
			t.Errorf("a cache of %d MiB: %d MiB of memory, want %d; %v", mib, got, want, checkCache(mib))
		}
	}
	for _, mib := range []int{-1, 0, 63, 64 << 20} { // the last one is a size in bytes
		if checkCache(mib) == nil {
			t.Errorf("a cache of %d MiB is accepted", mib)
		}
	}
}
