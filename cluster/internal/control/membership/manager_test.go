package membership

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// leader is the Manager of n1 in a simulated cluster. It is also that Manager's Raft, Disks and Lifecycle.
type leader struct {
	*parttest.Cluster
	m *Manager
	t *testing.T

	leadership *parttest.Leadership
	mover
	raftTerm uint64 // if raft is ahead of leadership
	diskErr  error
	commit   time.Duration // how long a change of the configuration takes
}

// withLeader runs a test in a bubble. voters is a list of ids, like "n1 n2".
func withLeader(t *testing.T, voters string, test func(*testing.T, *leader)) {
	check.Bubble(t, func(t *testing.T) {
		l := &leader{
			Cluster:    parttest.FormedCluster(t, fsm.Version, strings.Fields(voters)...),
			t:          t,
			leadership: parttest.LeaderIn(1),
		}
		l.m = New(t.Context(), Config{
			Self:       "n1",
			Address:    parttest.Address("n1"),
			Raft:       l,
			Futures:    await.NewFutures(),
			Machine:    l.Machine,
			Peers:      l.Peers,
			Client:     l.Client,
			Log:        hclog.NewNullLogger(),
			Audit:      hclog.NewNullLogger(),
			Proposer:   l.Log,
			Leadership: l.leadership,
			Transfers:  &l.mover,
			Disks:      l,
			Lifecycle:  l,
			OwnStatus:  l.ownStatus,
		})
		test(t, l)
	})
}

func (l *leader) ownStatus() *clusterpb.StatusResponse {
	status := l.Status("n1")
	status.Term = max(l.leadership.Term.Load(), l.raftTerm)
	return status
}

func (l *leader) AddNonvoter(id raft.ServerID, addr raft.ServerAddress, _ uint64, _ time.Duration) raft.IndexFuture {
	return l.change(id, raft.Server{ID: id, Address: addr, Suffrage: raft.Nonvoter})
}

func (l *leader) AddVoter(id raft.ServerID, addr raft.ServerAddress, _ uint64, _ time.Duration) raft.IndexFuture {
	return l.change(id, raft.Server{ID: id, Address: addr, Suffrage: raft.Voter})
}

func (l *leader) RemoveServer(id raft.ServerID, _ uint64, _ time.Duration) raft.IndexFuture {
	return l.change(id)
}

func (l *leader) CommitIndex() uint64             { return l.Machine.Applied() }
func (l *leader) VerifyLeader() raft.Future       { return committed{} }
func (l *leader) CheckSpace() error               { return l.diskErr }
func (l *leader) IsElsewhere(string, string) bool { return false }

func (l *leader) change(id raft.ServerID, to ...raft.Server) raft.IndexFuture {
	time.Sleep(l.commit)
	l.Reconfigure(id, to...)
	return committed{}
}

// mover counts transfers, and answers them with err.
type mover struct {
	transfers, beforeServing int
	err                      error
}

func (m *mover) BeforeServing(context.Context) error {
	m.beforeServing++
	return m.err
}

func (m *mover) To(context.Context, string) error {
	m.transfers++
	return m.err
}

type committed struct{}

func (committed) Error() error  { return nil }
func (committed) Index() uint64 { return 1 }

// joining returns the request with which a node asks to join.
func joining(id string) *clusterpb.JoinRequest {
	return &clusterpb.JoinRequest{
		Id:       id,
		Disk:     parttest.DiskID(id),
		Cluster:  parttest.Address(id),
		Commands: fsm.Version,
		Listens:  true,
	}
}

func (l *leader) join(r *clusterpb.JoinRequest) {
	l.t.Helper()
	if err := l.m.Join(l.t.Context(), r); err != nil {
		l.t.Fatal(err)
	}
}

// want checks raft's configuration, in which non-voters are in parentheses: "n1 (n2)".
func (l *leader) want(members string) {
	l.t.Helper()
	var ids []string
	for _, s := range l.Servers() {
		if s.Suffrage == raft.Voter {
			ids = append(ids, string(s.ID))
		} else {
			ids = append(ids, "("+string(s.ID)+")")
		}
	}
	if !slices.Equal(slices.Sorted(slices.Values(ids)), slices.Sorted(slices.Values(strings.Fields(members)))) {
		l.t.Fatalf("the members are %v, want %s", ids, members)
	}
}

func (l *leader) row(id string) *pb.Node {
	l.t.Helper()
	row, err := l.Machine.Node(id)
	if err != nil {
		l.t.Fatal(err)
	}
	return row
}

// Each of the two removals alone leaves a healthy majority.
func TestOneChangeIsMadeAtATime(t *testing.T) {
	withLeader(t, "n1 n2 n3 n4", func(t *testing.T, l *leader) {
		l.Set("n4", parttest.Node{Down: true})
		l.commit = time.Minute
		impatient, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		check.ErrorIs(t, l.m.Remove(impatient, "n2", false), fsm.ErrOutcomeUnknown, "")
		check.ErrorIs(t, l.m.Remove(t.Context(), "n3", false), failure.ErrRefused, "no healthy majority")
		l.want("n1 n3 n4")
	})
}

func TestAChangeIsMadeOnlyInTheTermOfItsCheck(t *testing.T) {
	withLeader(t, "n1 n2 n3 n4", func(t *testing.T, l *leader) {
		l.Set("n4", parttest.Node{Hangs: true}) // it prolongs the check
		time.AfterFunc(time.Millisecond, func() { l.leadership.Term.Add(2) })
		check.ErrorIs(t, l.m.Remove(t.Context(), "n2", false), failure.ErrNotLeader, "")
		l.want("n1 n2 n3 n4")
	})
}

func TestNoChangeIsMadeOnACompletelyFullDisk(t *testing.T) {
	withLeader(t, "n1 n2 n3", func(t *testing.T, l *leader) {
		l.diskErr = failure.ErrDiskFull
		check.ErrorIs(t, l.m.Remove(t.Context(), "n2", true), failure.ErrDiskFull, "")
		l.want("n1 n2 n3")
	})
}
