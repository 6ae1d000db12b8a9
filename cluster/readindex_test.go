package cluster

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/leadership"
	"github.com/kgs-cluster/kgs/cluster/internal/reads"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/test/check"
	"github.com/kgs-cluster/kgs/test/memnet"
)

// alone is a cluster of one node that leads.
func alone(t testing.TB) *Node {
	t.Helper()
	const addr = "n1:1"
	return openAlone(t, Config{
		NodeID: "n1", DataDir: t.TempDir(), ClusterAddr: addr, InitialCluster: map[string]string{"n1": addr},
		Heartbeat: 50 * time.Millisecond, Election: 50 * time.Millisecond, Network: memnet.New().Node("n1"),
		Keyspace: keyspace.Space{Alphabet: keyspace.Base62, Length: 10}, // a fuzzer takes 100 million keys at a time
	})
}

// openAlone opens the only node of a cluster and waits until it has keys and uses its newest commands.
func openAlone(t testing.TB, cfg Config) *Node {
	t.Helper()
	n, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if _, err := n.TakeKeys(ctx, TakeRequest{Count: 1}); err != nil {
		t.Fatal(err)
	}
	check.AwaitTrue(t, "the version is raised", func() bool { return n.machine.Version() >= n.cfg.commands })
	return n
}

// servesEarlier is a leader that still serves in the term before raft's.
type servesEarlier struct{ *leadership.Leadership }

func (l servesEarlier) ServesIn(term uint64) bool { return l.Leadership.ServesIn(term + 1) }

func (l servesEarlier) Leading() (uint64, error) {
	term, err := l.Leadership.Leading()
	return term - 1, err
}

// The word that leadership was lost, and won again, comes late: the node leads
// in a later term than the one it is ready for, and others may have written in
// between.
func TestReadIndexIsOfTheTermThatTheNodeIsReadyFor(t *testing.T) {
	n := alone(t)
	if index, err := n.reads.ReadIndex(t.Context()); err != nil || index == 0 {
		t.Fatalf("%d, %v", index, err)
	}
	cfg := n.readsConfig()
	cfg.Leader = servesEarlier{n.lead}
	if index, err := reads.New(n.ctx, cfg, 0).ReadIndex(t.Context()); !errors.Is(err, ErrNotLeader) {
		t.Errorf("ready for an older term: %d, %v", index, err)
	}
}

// Leadership may end at any moment of its beginning: nothing of it may stay.
func TestLeadershipThatEndsWhileItBegins(t *testing.T) {
	n := alone(t)
	for i := range 200 {
		lead, c := leadership.New(n.ctx, n.futures, n.log, n.dir.Fail), &raft.Config{}
		lead.Observe(c)
		lead.Attach(n.raft)
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { lead.Run(ctx, n.leaderWork()) })
		for c.NotifyCh <- true; len(c.NotifyCh) > 0; {
			runtime.Gosched()
		}
		for range i % 20 {
			n.raft.CurrentTerm() // takes a moment
			runtime.Gosched()
		}
		stop()
		running.Wait()
		if term, err := lead.Leading(); err == nil {
			t.Fatalf("try %d: the node still serves term %d", i, term)
		}
		for space, b := range n.keys.Buffers() {
			if grants, _, err := b.Pop(nil, 1, nil); !errors.Is(err, ErrNotLeader) {
				t.Fatalf("try %d: the buffer of %q still hands out: %v, %v", i, space, grants, err)
			}
		}
	}
}
