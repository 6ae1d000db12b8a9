package fastdisk

import (
	"flag"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestOnlyBenchmarksSync(t *testing.T) {
	benchmarks := flag.Lookup("test.bench").Value
	defer benchmarks.Set(benchmarks.String())

	for pattern, wantSynced := range map[string]bool{"": false, ".": true} {
		check.NoError(t, benchmarks.Set(pattern))
		disk := vfs.NewCrashableMem()
		file := check.Must(files{disk}.Create("a", vfs.WriteCategoryUnspecified))
		dir := check.Must(files{disk}.OpenDir("/"))
		check.NoError(t, file.Sync(), dir.Sync(), file.Close(), dir.Close())

		_, err := disk.CrashClone(vfs.CrashCloneCfg{}).Stat("a")
		if synced := err == nil; synced != wantSynced {
			t.Errorf("with -bench=%q, the file survives a power cut: %t, want %t", pattern, synced, wantSynced)
		}
	}
}
