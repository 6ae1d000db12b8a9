package importer

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestOnlyASmallHeapMayGrowMoreThanUsual(t *testing.T) {
	for liveMiB, want := range map[uint64]int{0: 800, 4: 800, 16: 400, 64: 100, 1000: 100} {
		check.Equal(t, percentFor(liveMiB<<20), want)
	}
}

func TestTheCollectorIsRelaxedOnlyDuringAnImport(t *testing.T) {
	t.Setenv("GOGC", "")
	percent := func() uint64 {
		sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(sample)
		return sample[0].Value.Uint64()
	}

	runtime.GC() // so that the heap of earlier tests does not count as live
	defer debug.SetGCPercent(debug.SetGCPercent(defaultPercent))

	restore := relaxCollector(t.Context())
	check.AwaitTrue(t, "the percentage rises", func() bool { return percent() > defaultPercent })
	restore()
	check.Equal(t, percent(), defaultPercent)
}
