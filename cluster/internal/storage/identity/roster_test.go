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
)

// The log determines the members, also after the entries that are in the state. Entries that a
// new leader has replaced do not count.
func TestRosterFollowsTheLog(t *testing.T) {
	db, err := store.Open(store.Options{Dir: "data", FS: vfs.NewMem()})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	machine, err := fsm.New(db)
	if err != nil {
		t.Fatal(err)
	}
	log := raft.NewInmemStore()
	roster := NewRoster(db, machine, log)
	put := func(disk string) *pb.Command {
		return &pb.Command{Op: &pb.Command_PutNode{PutNode: &pb.PutNode{Node: &pb.Node{Id: "n3", DiskId: disk}}}}
	}
	remove := &pb.Command{Op: &pb.Command_RemoveNode{RemoveNode: &pb.RemoveNode{Id: "n3"}}}
	write := func(index, term uint64, cmd *pb.Command) {
		t.Helper()
		data, err := proto.Marshal(&pb.Entry{Version: 1, Commands: []*pb.Command{cmd}})
		if err == nil {
			err = log.StoreLog(&raft.Log{Index: index, Term: term, Type: raft.LogCommand, Data: data})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	apply := func(to uint64) {
		t.Helper()
		for index := machine.Applied() + 1; index <= to; index++ {
			var entry raft.Log
			if err := log.GetLog(index, &entry); err != nil {
				t.Fatal(err)
			}
			if _, err := machine.Apply([]fsm.LogEntry{{Index: index, Term: entry.Term, Data: entry.Data}}); err != nil {
				t.Fatal(err)
			}
		}
	}
	expect := func(when, disk string, removed bool, at uint64) {
		t.Helper()
		row, err := roster.Record("n3")
		if want := (Record{
			Listed:  disk != "",
			Disk:    disk,
			Removed: removed,
			At:      row.At,
			Applied: at == machine.Applied(),
		}); err != nil || row != want || row.At.Index != at {
			t.Errorf("%s: %+v, %v; want %+v as of %d", when, row, err, want, at)
		}
	}
	expect("nothing", "", false, 0)
	write(1, 1, put("a"))
	expect("joined", "a", false, 1)
	write(2, 1, put("b")) // rejected: it is a member with another disk id
	expect("an impostor asked", "a", false, 1)
	write(3, 1, remove)
	write(4, 1, put("b"))
	expect("replaced", "b", false, 4)
	apply(1)
	expect("replaced, of which nothing is applied", "b", false, 4)
	if err := log.DeleteRange(3, 4); err != nil {
		t.Fatal(err)
	}
	write(3, 2, put("a"))
	expect("the replacement was never committed", "a", false, 3)
	apply(3)
	expect("all is applied", "a", false, 3)
	write(4, 2, remove)
	apply(4)
	expect("removed", "a", true, 4)

	// Raft may send a node its own removal. It must still be told that it was removed, not that its id is taken.
	for disk, want := range map[string]Reason{"a": Removed, "new": IDInUse} {
		at := roster.MemberAt(Name{Node: "n3", Disk: disk})
		peer := Hello{NodeID: "n3", DiskID: disk, MemberAt: at.Index, MemberTerm: at.Term}
		successor := Record{Listed: true, Disk: "b", At: raftlog.Position{Index: 5, Term: 2}}
		if got := CheckPeer(Hello{NodeID: "n1"}, View{Record: successor}, Handshake{Peer: peer}); got == nil || got.Reason != want {
			t.Errorf("disk %s: %v; want %s", disk, got, want)
		}
	}
}

// replacedLog replaces entries with those of a new leader while the log is being read.
type replacedLog struct {
	*raft.InmemStore
	at      uint64
	replace func()
}

func (l *replacedLog) GetLog(index uint64, entry *raft.Log) error {
	if index == l.at && l.replace != nil {
		defer l.replace()
		l.replace = nil
		return raft.ErrLogNotFound // the old entry is deleted, and the new one not stored yet
	}
	return l.InmemStore.GetLog(index, entry)
}

// A reader of the log misses no new entries, even if its end is being replaced.
func TestRosterMissesNothingThatIsReplaced(t *testing.T) {
	log := &replacedLog{InmemStore: raft.NewInmemStore(), at: 2}
	write := func(index, term uint64, id string) {
		t.Helper()
		data, err := proto.Marshal(&pb.Entry{Version: 1, Commands: []*pb.Command{{Op: &pb.Command_PutNode{PutNode: &pb.PutNode{Node: &pb.Node{Id: id}}}}}})
		if err == nil {
			err = log.StoreLog(&raft.Log{Index: index, Term: term, Type: raft.LogCommand, Data: data})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for index := uint64(1); index <= 3; index++ {
		write(index, 1, "old")
	}
	log.replace = func() {
		write(2, 2, "new")
		write(3, 2, "newer")
	}
	r := &Roster{log: log}
	for range 2 {
		if err := r.readLog(0); err != nil {
			t.Fatal(err)
		}
	}
	if len(r.pending) != 3 || r.pending[1].cmd.GetPutNode().Node.Id != "new" {
		t.Errorf(`got %v, want 3 changes and r.pending[1].cmd.PutNode.Node.Id = "new"`, r.pending)
	}
}
