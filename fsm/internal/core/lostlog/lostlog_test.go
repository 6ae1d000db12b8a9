package lostlog

import (
	"fmt"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/internal/txn/txntest"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

func TestLossesAddUp(t *testing.T) {
	state := &pb.ClusterState{ClusterId: "c", Version: cmdset.Newest}
	tx := &txn.Txn{State: state}
	record := func(index uint64, backup []*pb.Recovery, jumps, auto bool) string {
		tx.Index = index
		Record(tx, state, backup, jumps, auto)
		txntest.Equal(t, LastRecovery(state), index)
		losses := Losses(state.Recoveries)
		return fmt.Sprint(losses.Count, losses.Jumps, losses.AutoFloor)
	}
	txntest.Equal(t, LastRecovery(state), 0)
	txntest.Equal(t, record(10, nil, false, true), "1 false true")
	txntest.Equal(t, record(20, nil, true, false), "2 true true")
	txntest.Equal(t, record(30, nil, false, false), "3 true true")
	old := []*pb.Recovery{{}, {}, {}, {}, {}} // of a command set that did not count
	txntest.Equal(t, record(40, old, false, false), "6 true true")
}

func TestWhereTwoLogsPart(t *testing.T) {
	// The survivor's log ended at index 50 in term 3.
	recovery := &pb.Recovery{Index: 52, Time: 1000, LastIndex: 50, LastTerm: 3}
	state := &pb.ClusterState{ClusterId: "c", NextLease: 9, Recoveries: []*pb.Recovery{recovery}}
	for name, c := range map[string]struct {
		backup *pb.BackupHeader
		shared uint64
		ahead  bool
	}{
		"before the recovery": {&pb.BackupHeader{Index: 50, Term: 3}, 50, false},
		"in the lost part":    {&pb.BackupHeader{Index: 51, Term: 3}, 50, true},
		"of a later leader":   {&pb.BackupHeader{Index: 40, Term: 4}, 39, true},
		"after the recovery": {&pb.BackupHeader{
			Index:      100,
			Term:       9,
			NextLease:  9,
			Recoveries: state.Recoveries,
		}, 100, false},
		"with more entries": {&pb.BackupHeader{Index: 101, Term: 9, Recoveries: state.Recoveries}, 101, true},
		"with more leases": {&pb.BackupHeader{
			Index:      60,
			Term:       9,
			NextLease:  10,
			Recoveries: state.Recoveries,
		}, 60, true},
		"after another recovery": {&pb.BackupHeader{
			Index:      60,
			Term:       3,
			Recoveries: []*pb.Recovery{{Index: 52, Time: 1001, LastIndex: 45}},
		}, 45, true},
	} {
		c.backup.ClusterId = "c"
		if shared, ahead := SharedUntil(state, c.backup), IsAhead(c.backup, state, 100); shared != c.shared || ahead != c.ahead {
			t.Errorf("%s: SharedUntil = %d and IsAhead = %t, want %d and %t", name, shared, ahead, c.shared, c.ahead)
		}
	}
	txntest.Equal(t, SharedUntil(state, &pb.BackupHeader{ClusterId: "other", Index: 50}), 0)
}

func TestEachLogHasItsID(t *testing.T) {
	seen := map[uint32]bool{LogID(&pb.ClusterState{ClusterId: "c", Version: 2}): true}
	txntest.Equal(t, seen[0], true)
	for _, state := range []*pb.ClusterState{
		{ClusterId: "c"},
		{ClusterId: "d"},
		{ClusterId: "c", Recoveries: []*pb.Recovery{{Index: 5, Time: 1}}},
		{ClusterId: "c", Recoveries: []*pb.Recovery{{Index: 5, Time: 2}}},
		{ClusterId: "c", Recoveries: []*pb.Recovery{{Index: 6, Time: 1}}},
	} {
		state.Version = cmdset.Newest
		if seen[LogID(state)] {
			t.Errorf("Mark(%v) = %d, want another mark than that of any earlier log", state, LogID(state))
		}
		seen[LogID(state)] = true
	}
}
