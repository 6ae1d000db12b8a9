package upkeep

import (
	"context"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestFoldsComeInRounds(t *testing.T) {
	var r round
	for _, step := range []struct {
		name               string
		second             int64
		first, next, bytes uint64
		want               bool
	}{
		{"a new leader", 0, 0, 10, 1, true},
		{"the round goes on", 1, 9, 20, 1, true},
		{"later rows wait", 2, 10, 30, 1, false},
		{"they still wait", 59, 10, 40, 1, false},
		{"the next round", 60, 10, 50, 1, true},
		{"its end", 61, 50, 60, 1, false},
		{"a second without visits", 62, 50, 60, 1, false},
		{"two of them", 63, 50, 60, 1, true},
		{"an empty journal", 64, 60, 60, 0, false},
		{"a large journal", 65, 60, 70, fsm.MaxVisitJournal / 2, true},
		{"an empty one from a backup", 66, 5, 5, 0, false},
		{"new rows after the restore", 67, 5, 8, 1, false},
	} {
		if got := r.isDue(&pb.VisitJournal{First: step.first, Next: step.next, Bytes: step.bytes}, time.Unix(step.second, 0)); got != step.want {
			t.Errorf("%s: due is %t", step.name, got)
		}
	}
}

type servingLeader struct{}

func (servingLeader) Serves() bool { return true }
func (servingLeader) Paused() bool { return false }

// machineWithJournal returns a machine whose journal has just got a visit.
func machineWithJournal(t *testing.T) *fsm.Machine {
	db, err := store.Open(store.Options{Dir: "data", FS: vfs.NewMem(), CacheBytes: 1 << 20, MemTableBytes: 256 << 10})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	machine, err := fsm.New(db)
	if err != nil {
		t.Fatal(err)
	}
	space := &pb.Keyspace{Name: fsm.DefaultKeyspace, Alphabet: "0123456789", Length: 6, PermutationKey: make([]byte, 32)}
	visit := &pb.VisitGroup{Keys: []string{"a"}, Counts: []uint64{1}, Latest: []uint32{0}}
	for i, cmd := range []*pb.Command{
		{Op: &pb.Command_InitCluster{InitCluster: &pb.InitCluster{ClusterId: "c", ReceiptSecret: make([]byte, 32), Keyspaces: []*pb.Keyspace{space}}}},
		{Op: &pb.Command_RaiseVersion{RaiseVersion: &pb.RaiseVersion{Version: fsm.Version}}},
		{Op: &pb.Command_RecordVisits{RecordVisits: &pb.RecordVisits{Source: 1, Number: 1, Links: []*pb.VisitGroup{visit}}}},
	} {
		data, err := proto.Marshal(&pb.Entry{Version: fsm.Version, Time: time.Now().UnixMilli(), Node: "n1", Commands: []*pb.Command{cmd}})
		if err == nil {
			_, err = machine.Apply([]fsm.LogEntry{{Index: uint64(i + 1), Term: 1, Data: data}})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return machine
}

// The journal stays small, but the folds do not catch up with it. Each takes a round trip of 100 ms.
func TestFoldsSpeedUpBeforeVisitsAreTwoMinutesOld(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		start, links := time.Now(), map[time.Duration]uint32{}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		tasks := Tasks{Leader: servingLeader{}, Machine: machineWithJournal(t), Now: time.Now}
		tasks.Apply = func(_ context.Context, cmd *pb.Command, _ ...*pb.Command) (*pb.Result, error) {
			links[time.Since(start).Truncate(time.Second)] += cmd.GetFoldVisits().GetLinks()
			time.Sleep(100 * time.Millisecond)
			return &pb.Result{}, nil
		}
		tasks.FoldVisits(ctx)
		if early, late := links[70*time.Second], links[100*time.Second]; early != 5*foldLinks || late != 20*foldLinks {
			t.Errorf("%d links per second at first, and %d later", early, late)
		}
	})
}
