package identity

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// emptyRoster returns the roster of an empty state and log.
func emptyRoster(t *testing.T) *Roster {
	db := check.Must(store.Open(store.Options{Dir: "data", FS: vfs.NewMem()}))
	t.Cleanup(func() { check.NoError(t, db.Close()) })
	return NewRoster(db, check.Must(fsm.New(db)), raft.NewInmemStore())
}

// admitting returns an encoded entry that gives an id to a disk.
func admitting(id, disk string) []byte {
	put := &pb.PutNode{Node: &pb.Node{Id: id, DiskId: disk}}
	return check.Must(proto.Marshal(&pb.Entry{Version: 1, Commands: []*pb.Command{{Op: &pb.Command_PutNode{PutNode: put}}}}))
}

func TestTheFirstEntryNamesTheFounders(t *testing.T) {
	founder := emptyRoster(t)
	first := &raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration}
	check.NoError(t, founder.SetFounders([]*pb.Node{{Id: "n2", DiskId: "surveyed"}}))
	check.NoError(t, founder.Log(founder.log).StoreLog(first))

	follower := emptyRoster(t)
	check.NoError(t, follower.log.StoreLogs([]*raft.Log{first}))
	check.True(t, follower.Lists("n2", "surveyed"), "the surveyed disk is the member")
	check.False(t, follower.Lists("n2", "emptied"), "another disk is the member")

	_, err := follower.FSM(nil).Snapshot()
	check.ErrorIs(t, err, raft.ErrNothingNewToSnapshot)
}

// The snapshot ends with entries of raft's own, which the state does not count.
func TestRosterReadsALogThatBeginsWellAfterTheState(t *testing.T) {
	r := emptyRoster(t)
	check.Must(r.machine.Apply([]fsm.LogEntry{{Index: 5, Term: 1, Data: admitting("n1", "a")}}))
	check.NoError(t, r.log.StoreLog(&raft.Log{Index: 9, Term: 2, Data: admitting("n2", "b")}))
	check.Equal(t, check.Must(r.Record("n2")).Disk, "b")
}

func TestANodeSupportsOnlyLogsThatReachItsState(t *testing.T) {
	r := emptyRoster(t)
	file := check.Must(Open(vfs.NewMem(), "data", "n2"))
	check.Must(r.machine.Apply([]fsm.LogEntry{{Index: 10, Term: 3, Data: admitting("n2", file.Name().Disk)}}))

	for last, want := range map[raftlog.Position]bool{
		{Index: 10, Term: 3}: true,
		{Index: 11, Term: 4}: true,
		{Index: 9, Term: 4}:  false,
		{Index: 60, Term: 2}: false,
	} {
		if got := r.Supports(file, true, last); got != want {
			t.Errorf("Supports(%+v) = %t, want %t", last, got, want)
		}
	}
}

func TestOnlyAFounderVotesWithAnEmptyLog(t *testing.T) {
	r := emptyRoster(t)
	file := check.Must(Open(vfs.NewMem(), "data", "n2"))
	last := raftlog.Position{Index: 1, Term: 1}
	check.True(t, r.Supports(file, false, last), "a founder votes")
	check.False(t, r.Supports(file, true, last), "a joiner votes")
}
