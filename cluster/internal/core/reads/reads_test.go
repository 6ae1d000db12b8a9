package reads

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/core/leadership"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/raftnet"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// node leads. Its raft does not apply entries to its state machine, so the test decides how far that lags.
type node struct {
	*Reader
	raft  *parttest.Raft
	log   *parttest.Log
	voter raft.ServerID
	told  *told
}

// told is the leader as the router reaches it.
type told struct {
	forward.Leader               // only ReadIndex is called
	index          atomic.Uint64 // 0: the answer is lost
}

func (l *told) ReadIndex(context.Context) (uint64, error) {
	if index := l.index.Load(); index != 0 {
		return index, nil
	}
	return 0, fsm.ErrOutcomeUnknown
}

// unplugged is a network without peers.
type unplugged struct{ closed chan struct{} }

func (u unplugged) Accept() (net.Conn, error) {
	<-u.closed
	return nil, net.ErrClosed
}

func (u unplugged) Close() error {
	close(u.closed)
	return nil
}

func (unplugged) Addr() net.Addr { return &net.TCPAddr{} }

func (unplugged) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) { return nil, net.ErrClosed }

func withNode(t *testing.T, test func(*testing.T, *node)) {
	check.Bubble(t, func(t *testing.T) {
		r := parttest.NewRaft(t, nil)
		r.Lead(leadership.Work{})
		transport := raftnet.New(unplugged{make(chan struct{})}, hclog.NewNullLogger())
		defer transport.Close()
		n := &node{raft: r, log: parttest.NewLog(t), voter: parttest.Self, told: &told{}}
		n.Reader = New(t.Context(), Config{
			Node:      parttest.Self,
			Started:   time.Now(),
			Heartbeat: parttest.Heartbeat,
			Machine:   n.log.Machine,
			Raft:      r.Raft,
			Futures:   r.Futures,
			Logs:      r.Logs,
			Transport: transport,
			Peers: peers.NewPoller(peers.Config{Servers: func() ([]raft.Server, error) {
				return []raft.Server{{ID: n.voter}}, nil
			}}),
			Leadership: r.Leadership,
			Progress:   NewProgress(),
			CheckApply: func(context.Context, uint64) error { return nil },
			Router: forward.NewRouter(t.Context(), forward.Config{
				Node:  parttest.Self,
				Raft:  r.Raft,
				Local: n.told,
			}),
		}, 0)
		test(t, n)
	})
}

// applyNext makes the state machine apply one more entry.
func (n *node) applyNext() {
	n.log.Must(&pb.Command{Op: &pb.Command_Generate{Generate: &pb.Generate{Count: 1}}})
}

func within(t *testing.T, d time.Duration, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	return f(ctx)
}

// The leader's own state may lag behind, and a reader would wait in vain for a barrier.
func TestTheReadIndexIsTheLastCommittedCommand(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		command := n.raft.Apply(nil, 0)
		if err := errors.Join(command.Error(), n.raft.Barrier(0).Error()); err != nil {
			t.Fatal(err)
		}
		if index, err := n.ReadIndex(t.Context()); err != nil ||
			index != command.Index() ||
			index <= n.log.Machine.Applied() {
			t.Errorf("ReadIndex = %d, %v; want %d, which is above the applied index %d",
				index, err, command.Index(), n.log.Machine.Applied())
		}
	})
}

func TestNoReadIndexWithoutAMajority(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		n.voter = "silent"
		if index, err := n.ReadIndex(t.Context()); !errors.Is(err, failure.ErrNotLeader) {
			t.Errorf("ReadIndex = %d, %v; want ErrNotLeader", index, err)
		}
	})
}

// servesEarlier is a leader that still serves in the term before raft's.
type servesEarlier struct{ leadership.State }

func (l servesEarlier) ServesIn(term uint64) bool { return l.State.ServesIn(term + 1) }

func (l servesEarlier) Leading() (uint64, error) {
	term, err := l.State.Leading()
	return term - 1, err
}

// The node has lost leadership and won it again, and has not noticed yet. Others may have written in between.
func TestReadIndexIsOfTheTermThatTheNodeIsReadyFor(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		if index, err := n.ReadIndex(t.Context()); err != nil || index == 0 {
			t.Fatalf("ReadIndex = %d, %v; want an index above 0", index, err)
		}
		n.cfg.Leadership = servesEarlier{n.cfg.Leadership}
		if index, err := n.ReadIndex(t.Context()); !errors.Is(err, failure.ErrNotLeader) {
			t.Errorf("serving in an older term: ReadIndex = %d, %v; want ErrNotLeader", index, err)
		}
	})
}

func TestCatchUpWaitsForTheReadIndex(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		if err := within(t, time.Second, n.CatchUp); !errors.Is(err, failure.ErrNoLeader) {
			t.Errorf("without an answer: CatchUp = %v, want ErrNoLeader", err)
		}
		n.told.index.Store(n.log.Machine.Applied() + 1)
		if err := within(t, time.Second, n.CatchUp); !errors.Is(err, failure.ErrBusy) {
			t.Errorf("while the node lags: CatchUp = %v, want ErrBusy", err)
		}
		time.AfterFunc(time.Second/2, n.applyNext)
		if err := within(t, time.Second, n.CatchUp); err != nil {
			t.Errorf("when the entry arrives: CatchUp = %v, want no error", err)
		}
	})
}

func TestProgressAfterAStart(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		p := n.cfg.Progress
		want := func(when string, caughtUp, ever bool) {
			t.Helper()
			time.Sleep(time.Second)
			if p.CaughtUp() != caughtUp || p.EverCaughtUp() != ever {
				t.Errorf("%s: CaughtUp = %t, EverCaughtUp = %t; want %t, %t",
					when, p.CaughtUp(), p.EverCaughtUp(), caughtUp, ever)
			}
		}
		parttest.Go(t, func(ctx context.Context) { n.Run(ctx, func() {}) })
		if err := within(t, startTimeout/2, p.AwaitStart); !errors.Is(err, failure.ErrNoLeader) {
			t.Errorf("at the start: AwaitStart = %v, want ErrNoLeader", err)
		}
		if err := within(t, startTimeout, p.AwaitStart); err != nil {
			t.Errorf("after startTimeout: AwaitStart = %v, want no error", err)
		}
		want("without a leader", false, false)
		n.told.index.Store(1)
		want("with a leader", true, true)
		n.told.index.Store(n.log.Machine.Applied() + 1)
		p.FallBehind()
		want("after the log has refused an entry", false, true)
		n.applyNext()
		want("with that entry", true, true)
	})
}

func TestTheAgeFollowsAppends(t *testing.T) {
	start := time.Now()
	f := freshness{start: start}
	for second, step := range []struct {
		why                   string
		term, commit, applied uint64
		partial               bool
		current               time.Duration // the second at which the state is known to be current
	}{
		1: {"the first append proves nothing", 2, 5, 5, false, 0},
		2: {"the second one covers the time of the first", 2, 5, 5, false, 1},
		3: {"its commit index is not applied", 2, 7, 5, false, 1},
		4: {"a later index does not replace the pending one", 2, 9, 6, false, 1},
		5: {"the pending index is applied", 2, 9, 7, true, 2},
		6: {"a partial append does not count", 2, 9, 9, true, 2},
		7: {"nor does one of an older term", 1, 9, 9, false, 2},
		8: {"the last one that counted is covered", 2, 9, 9, false, 4},
		9: {"a new leader begins anew", 3, 9, 9, false, 4},
	} {
		req := &raft.AppendEntriesRequest{Term: step.term, LeaderCommitIndex: step.commit}
		if step.partial {
			//lint:ignore SA1019 raftnet marks a partial append with this field
			req.Leader = []byte{0}
		}
		f.observe(req, start.Add(time.Duration(second)*time.Second), func(index uint64) bool {
			return index <= step.applied
		})
		if got := time.Duration(f.currentAt.Load()); got != step.current*time.Second {
			t.Fatalf("%s: current at %s, want %ds", step.why, got, step.current)
		}
	}
	f.advance(start)
	if f.currentAt.Load() == 0 {
		t.Error("advance to an earlier time made the state older, want it unchanged")
	}
}
