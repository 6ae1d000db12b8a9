package raftcheck

import (
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/sim/disk"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// stage is a cluster of fakes. The test plays raft's part, and may break any of its rules.
type stage struct {
	t          *testing.T
	judge      *Judge
	rows       map[raft.ServerID]diskID // the table of nodes in every state
	violations []Check

	n1, n2, n3 *fake
}

// newStage returns three founders. n1 leads in term 2, and all have applied a command at index 3.
func newStage(t *testing.T) *stage {
	s := &stage{t: t, rows: map[raft.ServerID]diskID{"n1": "first-n1", "n2": "first-n2", "n3": "first-n3"}}
	s.judge = New(func(v Violation) {
		t.Log(v)
		s.violations = append(s.violations, v.Check)
	})
	s.n1 = s.add("n1", "first-n1")
	s.n2 = s.add("n2", "first-n2")
	s.n3 = s.add("n3", "first-n3")

	s.n1.store(founding)
	s.n1.campaign(2, s.n2)
	s.n1.lead(2)
	s.n2.store(founding, noop(2, 2))
	s.n3.store(founding, noop(2, 2))

	for _, f := range s.founders() {
		f.store(command(3, 2))
	}
	for _, f := range s.founders() {
		f.apply(founding, command(3, 2))
	}
	return s
}

func (s *stage) founders() []*fake { return []*fake{s.n1, s.n2, s.n3} }

// commit has the nodes store entries, and the first one apply them.
func (s *stage) commit(nodes []*fake, entries ...*raft.Log) {
	for _, f := range nodes {
		f.store(entries...)
	}
	nodes[0].apply(entries...)
}

// add starts a node on an empty disk.
func (s *stage) add(id string, name diskID) *fake {
	drive := disk.New(rand.New(rand.NewPCG(1, 1)), disk.NewArchive())
	check.NoError(s.t, drive.Files().MkdirAll(disk.DataDir, 0o700))

	file, err := drive.Files().Create(disk.DataDir+"/node.json", vfs.WriteCategoryUnspecified)
	check.NoError(s.t, err)
	_, err = fmt.Fprintf(file, `{"node": %q, "disk": %q, "cluster": "c"}`, id, name)
	check.NoError(s.t, err)
	check.NoError(s.t, file.Close())

	f := &fake{stage: s, id: id, drive: drive}
	f.start(id + ":1")
	return f
}

// fake is a node without raft. It writes through the judge's wrappers, and implements inside.
type fake struct {
	stage *stage
	id    string
	drive *disk.Disk

	*Process
	log       raft.LogStore
	stable    votingLog
	machine   raft.BatchingFSM
	snapshots raft.SnapshotStore

	currentTerm uint64
	isLeader    bool
	members     []raft.Server
	applied     position
}

func (f *fake) term() uint64                   { return f.currentTerm }
func (f *fake) leads() bool                    { return f.isLeader }
func (f *fake) servers() []raft.Server         { return f.members }
func (f *fake) state() position                { return f.applied }
func (f *fake) diskOf(id raft.ServerID) diskID { return f.stage.rows[id] }

func (f *fake) lastIndex() uint64 {
	last, _ := f.log.LastIndex()
	return last
}

func (f *fake) start(addr string) {
	cfg := cluster.Config{NodeID: f.id, ClusterAddr: addr}
	f.Process = f.stage.judge.Watch(&cfg, f.drive, nil)

	log, err := cfg.Disk.OpenLog(disk.DataDir + "/raft")
	check.NoError(f.stage.t, err)
	f.stable = log.(votingLog)
	f.log = wrapped[raft.LogStore](&cfg, "wrapLog", log)
	f.machine = wrapped[raft.BatchingFSM](&cfg, "wrapFSM", idleMachine{})
	f.snapshots = wrapped[raft.SnapshotStore](&cfg, "wrapSnapshots", raft.NewDiscardSnapshotStore())

	f.isLeader = false
	f.observe(func() { f.opened(f) })
}

func wrapped[T any](cfg *cluster.Config, hook string, inner T) T {
	return (*field[func(T) T](cfg, hook))(inner)
}

func (f *fake) restart(addr string) {
	f.End()
	check.NoError(f.stage.t, f.stable.Close())
	f.start(addr)
}

// campaign has the node and the voters store a vote for it.
func (f *fake) campaign(term uint64, voters ...*fake) {
	for _, voter := range append([]*fake{f}, voters...) {
		voter.currentTerm = term
		voter.isLeader = false
		check.NoError(f.stage.t, voter.stable.SetAll(map[string][]byte{
			disk.CandidateKey: []byte(f.addr),
			disk.VoteTermKey:  binary.LittleEndian.AppendUint64(nil, term),
		}))
	}
}

func (f *fake) lead(term uint64) {
	f.currentTerm = term
	f.isLeader = true
	f.store(noop(f.lastIndex()+1, term))
}

// store stores entries, and adopts their member lists.
func (f *fake) store(entries ...*raft.Log) {
	check.NoError(f.stage.t, f.log.StoreLogs(entries))
	for _, entry := range entries {
		if entry.Type == raft.LogConfiguration {
			f.members = raft.DecodeConfiguration(entry.Data).Servers
		}
	}
}

func (f *fake) apply(entries ...*raft.Log) {
	f.machine.ApplyBatch(entries)
	f.applied = positionOf(entries[len(entries)-1])
}

// install installs a snapshot that claims to end at end, and carries the state.
func (f *fake) install(end position, members []raft.Server, state position) {
	_, err := f.snapshots.Create(1, end.index, end.term, raft.Configuration{Servers: members}, 1, nil)
	check.NoError(f.stage.t, err)

	f.applied = state
	f.members = members
	check.NoError(f.stage.t, f.machine.Restore(nil))
}

type idleMachine struct{ raft.BatchingFSM }

func (idleMachine) ApplyBatch([]*raft.Log) []any { return nil }
func (idleMachine) Restore(io.ReadCloser) error  { return nil }

var founding = memberList(1, 1, "n1", "n2", "n3")

func noop(index, term uint64) *raft.Log {
	return &raft.Log{Index: index, Term: term, Type: raft.LogNoop}
}

func command(index, term uint64) *raft.Log {
	return &raft.Log{Index: index, Term: term, Type: raft.LogCommand}
}

func memberList(index, term uint64, ids ...string) *raft.Log {
	data := raft.EncodeConfiguration(raft.Configuration{Servers: voters(ids...)})
	return &raft.Log{Index: index, Term: term, Type: raft.LogConfiguration, Data: data}
}

func voters(ids ...string) (servers []raft.Server) {
	for _, id := range ids {
		servers = append(servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id + ":1")})
	}
	return servers
}
