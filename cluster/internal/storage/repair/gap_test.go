package repair

import (
	"testing"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func creating(index uint64, links ...*pb.CreateLink) raft.Log {
	entry := &pb.Entry{Version: 1, Time: int64(1000 * index)}
	for _, link := range links {
		entry.Commands = append(entry.Commands, &pb.Command{Op: &pb.Command_CreateLink{CreateLink: link}})
	}
	return raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: check.Must(proto.Marshal(entry))}
}

func entryAt(p *Plan, index uint64) *pb.Entry {
	var stored raft.Log
	entry := &pb.Entry{}
	if p.Log.GetLog(index, &stored) != nil || proto.Unmarshal(stored.Data, entry) != nil {
		return nil
	}
	return entry
}

// Entry 2 has leased the key "k". So the alias in entry 3 was refused, and must not succeed without it.
func TestP3_ALinkBehindAGapKeepsTheKeyThatTheLeaderChose(t *testing.T) {
	p := &Plan{Log: raft.NewInmemStore()}
	check.Must(p.fill(raftlog.Remains{Entries: []raft.Log{
		creating(1, &pb.CreateLink{Alias: "k"}),
		creating(3, &pb.CreateLink{Alias: "k"}, &pb.CreateLink{Alias: "other"}, &pb.CreateLink{TakenKey: "k"}),
		creating(4, &pb.CreateLink{Generated: &pb.GeneratedKey{Key: "k"}}, &pb.CreateLink{Alias: "k"}),
	}}, &members{}))
	check.NoError(t, p.markBehindGap(nil))

	check.DeepEqual(t, p.Gaps, []Gap{{First: 2, Last: 2, After: 1000, Before: 3000}})
	check.Equal(t, entryAt(p, 1).BehindGap, false)
	check.Equal(t, len(entryAt(p, 1).Commands), 1)

	check.Equal(t, entryAt(p, 3).BehindGap, true)
	check.Equal(t, len(entryAt(p, 3).Commands), 1)
	check.Equal(t, entryAt(p, 3).Commands[0].GetCreateLink().Alias, "other")
	check.Equal(t, len(entryAt(p, 4).Commands), 2)
}

// The leader of term 2 may have replaced entry 2 in the write that is unreadable.
func TestANewTermBehindDamageMayHideAGap(t *testing.T) {
	for name, c := range map[string]struct {
		members     int
		afterDamage []uint64
		want        []Gap
	}{
		"a follower":               {3, []uint64{3}, []Gap{{First: 2, Last: 2}}},
		"damage within a term":     {3, []uint64{2}, nil},
		"the only member, instead": {1, []uint64{3}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			p := &Plan{Log: raft.NewInmemStore()}
			known := &members{config: raft.Configuration{Servers: make([]raft.Server, c.members)}}
			check.Must(p.fill(raftlog.Remains{AfterDamage: c.afterDamage, Entries: []raft.Log{
				{Index: 1, Term: 1, Type: raft.LogNoop},
				{Index: 2, Term: 1, Type: raft.LogNoop},
				{Index: 3, Term: 2, Type: raft.LogNoop},
			}}, known))
			check.DeepEqual(t, p.Gaps, c.want)
		})
	}
}

// Two callers are refused, and so is the leader's own lease. All three are repeated once there are keys.
func TestOnlyTheLastAttemptOfALeaseCounts(t *testing.T) {
	lease := func(request *pb.RequestID) *pb.Command {
		return &pb.Command{Request: request, Op: &pb.Command_Lease{Lease: &pb.Lease{Keyspace: "orders"}}}
	}
	ann, bob := &pb.RequestID{Session: 1, Seq: 1}, &pb.RequestID{Session: 1, Seq: 2}
	generate := &pb.Command{Op: &pb.Command_Generate{Generate: &pb.Generate{Keyspace: "orders"}}}
	commands := []*pb.Command{lease(ann), lease(bob), lease(nil), generate, lease(bob), lease(ann), lease(nil), lease(nil)}

	tail{{Entry: &pb.Entry{Commands: commands}}}.markRetriedLeases()

	for i, c := range commands {
		check.Equal(t, c.GetLease().GetRetried(), i < 3)
	}
}
