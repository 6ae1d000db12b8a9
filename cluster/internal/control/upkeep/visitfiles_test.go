package upkeep

import (
	"context"
	"errors"
	"os"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

func TestUnfinishedAndZeroedFilesAreNotReplayed(t *testing.T) {
	guard, _ := parttest.NewDisk(t)
	f := VisitFiles{FS: vfs.Default, Dir: t.TempDir(), Disk: guard, Log: hclog.NewNullLogger()}
	save := func(source uint64) error {
		return f.Save([]*pb.RecordVisits{{Source: source, Number: 1, Missed: []*pb.VisitGroup{{}}}})
	}
	second := f.Dir + "/visits-0000000000000002"
	err := errors.Join(save(1), save(2), os.Rename(second, second+".tmp"), os.WriteFile(f.Dir+"/visits-0", make([]byte, 3), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	var sources []uint64
	f.Replay(t.Context(), func(_ context.Context, batch *pb.RecordVisits) error {
		sources = append(sources, batch.Source)
		return nil
	})
	if left, err := f.list(); !slices.Equal(sources, []uint64{1}) || len(left) > 0 || err != nil {
		t.Errorf("replayed the sources %v, and left %v; %v; want sources = %v, len(left) = 0 and no error",
			sources, left, err, []uint64{1})
	}
}
