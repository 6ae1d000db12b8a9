package memory

import (
	"runtime/debug"
	"testing"

	"github.com/kgs-cluster/kgs/internal/gctune"
)

func TestShare(t *testing.T) {
	for _, c := range []struct {
		machine, limit int
		want           Budget
	}{
		{24_000, 0, Budget{6000, "machine"}},
		{512, 0, Budget{256, "machine"}},
		{256, 0, Budget{192, "machine"}},
		{24_000, 256, Budget{192, "cgroup"}},
		{24_000, 1024, Budget{768, "cgroup"}},
		{24_000, 23_000, Budget{12_000, "cgroup"}},
		{24_000, 64_000, Budget{6000, "machine"}},
		{0, 256, Budget{192, "cgroup"}},
		{0, 0, Budget{256, "default"}},
	} {
		if got := share(c.machine, c.limit); got != c.want {
			t.Errorf("machine %d, limit %d: %v, want %v", c.machine, c.limit, got, c.want)
		}
	}
}

func TestDetectKeepsToTheRuntimeLimit(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "130MiB") // the runtime has read it at the start
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(130 << 20))
	want := Budget{130, "GOMEMLIMIT"}
	if got, _ := Detect(); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestDivide(t *testing.T) {
	for _, c := range []struct {
		budget, blocks int
		want           Plan
	}{
		{128, 0, Plan{128, 8, 4}},
		{192, 0, Plan{192, 32, 16}},
		{256, 0, Plan{256, 64, 32}},
		{768, 0, Plan{768, 240, 240}},
		{6000, 0, Plan{6000, 2202, 2202}},
		{6000, 300, Plan{6000, 300, 4104}},
		{256, 64, Plan{256, 64, 32}},
		{256, 320, Plan{768, 320, 32}},
	} {
		if got := Divide(c.budget, c.blocks); got != c.want {
			t.Errorf("%d MiB with %d for blocks: %v, want %v", c.budget, c.blocks, got, c.want)
		}
	}
}

// Full caches leave the collector room within the budget, wherever the blocks are.
func TestFullCachesFit(t *testing.T) {
	const others = 64 << 20 // live memory besides the caches
	for budget := 192; budget <= maxSize; budget += budget / 8 {
		for _, blocks := range []int{0, 64, 1000} {
			p := Divide(budget, blocks)
			for onHeap, caches := range map[bool]int{true: p.Blocks + p.Links, false: p.Links} {
				heap := p.heapBudget(onHeap)
				if got := tunerFor(heap).Limit(gctune.Usage{Live: int64(caches)<<20 + others}); got != heap {
					t.Errorf("%v, blocks on the heap: %v: the limit is %d MiB, want %d", p, onHeap, got>>20, heap>>20)
				}
			}
		}
	}
}

// Garbage does not fill a large budget, and the limit always leaves room above the live memory.
func TestTuning(t *testing.T) {
	const budget = 1 << 30
	for live := int64(1 << 20); live < 8<<30; live += live / 16 {
		usage := gctune.Usage{Live: live}
		limit := tunerFor(budget).Limit(usage)
		garbage := live * int64(tunerFor(budget).Percent(usage)) / 100
		if garbage > max(room, live/4) || garbage < min(room*2/3, 8*live) {
			t.Fatalf("%d bytes of garbage beside %d live ones; want garbage <= %d and garbage >= %d",
				garbage, live, max(room, live/4), min(room*2/3, 8*live))
		}
		if least := max(budget, live*5/4); limit < least || limit > least+limitStep {
			t.Fatalf("a limit of %d bytes for %d live ones", limit, live)
		}
	}
}

// The figures are those of a node with full caches and 2,000 busy connections, in a container of 1 GiB.
func TestACrowdLeavesRoomForGarbage(t *testing.T) {
	crowd := gctune.Usage{Live: 585 << 20, Overhead: 165 << 20}
	limit := tunerFor(768 << 20).Limit(crowd)

	if garbage := limit - crowd.Live - crowd.Overhead; garbage < 100<<20 {
		t.Errorf("the limit leaves %d MiB for garbage, want at least 100", garbage>>20)
	}
	if limit > 900<<20 {
		t.Errorf("the limit is %d MiB, want at most 900", limit>>20)
	}
}

func TestOverheadDoesNotFillASmallContainer(t *testing.T) {
	limit := tunerFor(192 << 20).Limit(gctune.Usage{Live: 110 << 20, Overhead: 100 << 20})
	if limit != 216<<20 {
		t.Errorf("the limit is %d MiB, want 216", limit>>20)
	}
}

func TestCheckSizes(t *testing.T) {
	for mib, want := range map[int][2]bool{
		-1: {}, 0: {true, true}, 63: {}, 64: {false, true}, 127: {false, true}, 128: {true, true},
		64 << 20: {}, // a size in bytes
	} {
		if got := [2]bool{CheckBudget("a", mib) == nil, CheckBlocks("b", mib) == nil}; got != want {
			t.Errorf("%d is accepted as a budget and for blocks: %v, want %v", mib, got, want)
		}
	}
}
