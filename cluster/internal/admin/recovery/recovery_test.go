package recovery

import (
	"context"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/datadir"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	_ "github.com/kgs-cluster/kgs/test/support/fastdisk"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

const lastTerm, lastIndex = 2, 2 // of the log that stoppedMember writes

// stoppedMember returns the directory of n1, which has stopped before it applied the cluster's first entry.
func stoppedMember(t *testing.T, members ...string) datadir.Config {
	t.Helper()
	cfg := datadir.Config{
		Path:  t.TempDir(),
		Node:  "n1",
		Files: vfs.Default,
		Log:   hclog.NewNullLogger(),
		Fatal: func(err error) { t.Error(err) },
	}
	ctx, stop := context.WithCancel(t.Context())
	d := datadir.New(ctx, cfg)
	defer func() {
		stop()
		check.NoError(t, d.Close())
	}()
	check.NoError(t, d.Lock())
	check.NoError(t, d.Open())
	secret := make([]byte, 32)
	first := &pb.Entry{Version: 1, Commands: []*pb.Command{{Op: &pb.Command_InitCluster{InitCluster: &pb.InitCluster{
		ClusterId:     "c",
		ReceiptSecret: secret,
		Keyspaces: []*pb.Keyspace{{
			Name:           fsm.DefaultKeyspace,
			PermutationKey: secret,
			Alphabet:       keyspace.Base62,
			Length:         8,
		}},
	}}}}}
	var servers []raft.Server
	for _, id := range members {
		row := &pb.Node{Id: id, DiskId: d.ID.Name().Disk, Cluster: id + ":1", Http: "http://" + id}
		first.Commands = append(first.Commands, &pb.Command{Op: &pb.Command_PutNode{PutNode: &pb.PutNode{Node: row}}})
		servers = append(servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(row.Cluster)})
	}
	data, err := proto.Marshal(first)
	check.NoError(t, err)
	check.NoError(t, d.Stable.SetUint64(raftlog.CurrentTermKey, lastTerm))
	check.NoError(t, d.Logs.StoreLogs([]*raft.Log{
		{
			Index: 1,
			Term:  1,
			Type:  raft.LogConfiguration,
			Data:  raft.EncodeConfiguration(raft.Configuration{Servers: servers}),
		},
		{Index: lastIndex, Term: lastTerm, Type: raft.LogCommand, Data: data},
	}))
	check.NoError(t, d.ID.Adopt("c"))
	return cfg
}

func open(t *testing.T, cfg datadir.Config) *Stopped {
	t.Helper()
	s, err := Open(cfg, Settings{Now: time.Now})
	check.NoError(t, err)
	t.Cleanup(func() { check.NoError(t, s.Close()) })
	return s
}

func TestRecoverLeavesOneMemberInATermThatNoOtherReaches(t *testing.T) {
	t.Parallel()
	cfg := stoppedMember(t, "n1", "n2")
	s := open(t, cfg)
	want := Survivor{
		Node:      "n1",
		Cluster:   "c",
		LastTerm:  lastTerm,
		LastIndex: lastIndex,
		Members:   []SurvivorMember{{"n1", "n1:1", "http://n1", true}, {"n2", "n2:1", "http://n2", true}},
		Upgrades:  true,
	}
	if got := s.Survivor(); !reflect.DeepEqual(got, want) {
		t.Errorf("before: got %+v, want %+v", got, want)
	}
	check.NoError(t, s.Recover(fsm.Floors{Others: 1000}))
	check.NoError(t, s.Close())

	s = open(t, cfg)
	want.LastTerm = lastTerm + termLeap
	want.LastIndex = lastIndex + 2
	want.Members = want.Members[:1]
	want.Upgrades = false
	want.Lost = []string{"n2"}
	if got := s.Survivor(); !reflect.DeepEqual(got, want) {
		t.Errorf("after: got %+v, want %+v", got, want)
	}
	if lost := s.dir.ID.Lost(); len(lost) != 1 || lost["n2"] != "n2:1" {
		t.Errorf(`left behind: got %v, want len(lost) = 1 and lost["n2"] = "n2:1"`, lost)
	}
	check.NoError(t, s.dir.Stable.SetUint64(raftlog.CommittedKey, want.LastIndex))
	check.NoError(t, s.dir.Replay())
	if row, err := s.dir.Machine.Node("n2"); err != nil || !row.GetRemoved() {
		t.Errorf("n2 is recorded as %v, %v; want Removed = true and no error", row, err)
	}
}

func TestARefusedRecoveryWritesNothing(t *testing.T) {
	t.Parallel()
	for text, test := range map[string]struct {
		members []string
		floors  fsm.Floors
	}{
		"the only member already": {members: []string{"n1"}},
		"no member":               {members: []string{"n2", "n3"}},
		"mistyped":                {members: []string{"n1", "n2"}, floors: fsm.Floors{Named: []*pb.Floor{{Keyspace: "mistyped", Position: 1}}}},
	} {
		s := open(t, stoppedMember(t, test.members...))
		check.ErrorIs(t, s.Recover(test.floors), failure.ErrRefused, text)
		if last, err := s.dir.Logs.LastIndex(); err != nil || last != lastIndex {
			t.Errorf("%s: the log ends at %d, %v; want %v and no error", text, last, err, lastIndex)
		}
	}
}

func TestTheOnlyMemberGetsALostIdentityBack(t *testing.T) {
	t.Parallel()
	cfg := stoppedMember(t, "n1")
	s := open(t, cfg)
	name := s.dir.ID.Name()
	check.NoError(t, s.dir.Stable.SetUint64(raftlog.CommittedKey, lastIndex))
	check.NoError(t, s.dir.Replay())
	check.NoError(t, s.Close())
	for _, file := range []string{identity.NameFile, "history.json"} {
		check.NoError(t, os.Remove(filepath.Join(cfg.Path, file)))
	}

	s = open(t, cfg)
	if found := s.Survivor(); found.Node != "n1" ||
		found.Damage == nil ||
		!found.Damage.Nameless ||
		found.Damage.Lossy {
		t.Fatalf(`found %+v with the damage %+v; want found.Node = "n1", found.Damage.Nameless = true and found.Damage.Lossy = false`,
			found, found.Damage)
	}
	check.NoError(t, s.Recover(fsm.Floors{}))
	check.NoError(t, s.Close())
	if s = open(t, cfg); s.dir.ID.Name() != name || s.Survivor().Damage != nil || s.Survivor().LastIndex != lastIndex {
		t.Errorf("it is %+v, and was %+v: %+v; want s.dir.ID.Name() = %+v, s.Survivor().Damage = nil and s.Survivor().LastIndex = %v",
			s.dir.ID.Name(), name, s.Survivor(), name, lastIndex)
	}
}

func TestRejoinKeepsTheDataUnlessTheClusterReplacesTheNode(t *testing.T) {
	t.Parallel()
	m := Member{Dir: stoppedMember(t, "n1", "n2"), Address: "n1:1", Now: time.Now}
	before, err := identity.Read(m.Dir.Files, m.Dir.Path)
	check.NoError(t, err)
	check.Bubble(t, func(t *testing.T) {
		m.Network = memnet.New().Node("n1")
		_, err := Rejoin(t.Context(), m)
		check.ErrorIs(t, err, failure.ErrRefused, "no other node")
		m.Join = []string{"n2:1"}
		_, err = Rejoin(t.Context(), m)
		check.ErrorIs(t, err, failure.ErrRefused, "is not damaged")
		check.NoError(t, os.RemoveAll(filepath.Join(m.Dir.Path, "raft")))
		want := "no member of the cluster takes this node back"
		if _, err = Rejoin(t.Context(), m); err == nil ||
			!strings.Contains(err.Error(), want) {
			t.Errorf("without a log and without an answer: got %v, want an error with %q",
				err, want)
		}
	})
	after, err := identity.Read(m.Dir.Files, m.Dir.Path)
	if _, lost := os.Stat(filepath.Join(m.Dir.Path, "state")); err != nil || lost != nil || after != before {
		t.Errorf("it is %+v, and was %+v; %v, %v", after, before, err, lost)
	}
}

func TestCostsAreThoseOfTheLastLength(t *testing.T) {
	t.Parallel()
	cfg, secret := stoppedMember(t, "n1", "n2"), make([]byte, 32)
	s := open(t, cfg)
	data, err := proto.Marshal(&pb.Entry{Version: 1, Commands: []*pb.Command{
		{Op: &pb.Command_InitCluster{InitCluster: &pb.InitCluster{
			ClusterId:     "c",
			ReceiptSecret: secret,
			Keyspaces: []*pb.Keyspace{{
				Name:           fsm.DefaultKeyspace,
				PermutationKey: secret,
				Alphabet:       "0123456789",
				Length:         6,
			}},
		}}},
		{Op: &pb.Command_Generate{Generate: &pb.Generate{Count: 1_000_000}}},
		{Op: &pb.Command_GrowKeyspace{GrowKeyspace: &pb.GrowKeyspace{FromLength: 6}}},
	}})
	check.NoError(t, err)
	_, err = s.dir.Machine.Apply([]fsm.LogEntry{{Index: lastIndex, Term: lastTerm, Data: data}})
	check.NoError(t, err, s.Close())

	s = open(t, cfg)
	floors := fsm.Floors{Others: 2_000_000} // in the second length
	if costs := s.FloorCosts(floors); len(costs) != 1 || costs[0].Left == 0 {
		t.Errorf("got %+v, want the keys that are left of the second length", costs)
	}
	check.NoError(t, s.Recover(floors))
}
