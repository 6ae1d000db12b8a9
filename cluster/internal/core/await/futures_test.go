package await

import (
	"errors"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// failingVotes ends raft's main goroutine at its first vote, as a node does if its disk fails.
type failingVotes struct{ raft.StableStore }

func (failingVotes) Set(_, _ []byte) error {
	runtime.Goexit()
	return nil
}

// After it has failed to store a vote, raft never answers the requests in its queues. kgs fails those requests when
// the node closes.
func TestCloseEndsTheRequestsThatRaftNeverAnswers(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		c := raft.DefaultConfig()
		c.LocalID, c.BatchApplyCh, c.Logger = "n1", true, hclog.NewNullLogger()
		logs := raft.NewInmemStore()
		addr, transport := raft.NewInmemTransport("")
		r, err := raft.NewRaft(c, &raft.MockFSM{}, logs, failingVotes{logs}, raft.NewInmemSnapshotStore(), transport)
		check.NoError(t, err)
		defer r.Shutdown()
		if err := r.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: c.LocalID, Address: addr}}}).Error(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * c.HeartbeatTimeout)

		f := NewFutures()
		requests := []func() error{
			func() error { return f.Await(func() raft.Future { return r.Apply(nil, time.Second) }) },
			func() error { return f.Await(func() raft.Future { return r.Barrier(time.Second) }) },
			func() error { return f.Await(r.LeadershipTransfer) },
			func() error { return f.Verify(r.VerifyLeader) },
		}
		answers := make(chan error, len(requests))
		for _, request := range requests {
			go func() { answers <- request() }()
		}
		synctest.Wait()
		check.Error(t, f.Close(time.Second), "raft does not answer")
		synctest.Wait()
		if len(answers) < len(requests) {
			t.Fatalf("%d of %d requests have returned, want all", len(answers), len(requests))
		}
		for range requests {
			if err := <-answers; !errors.Is(err, raft.ErrRaftShutdown) {
				t.Errorf("got %v, want ErrRaftShutdown", err)
			}
		}
	})
}
