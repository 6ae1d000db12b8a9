package cluster

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// scattered takes keys and returns every second one of them, in any order.
func scattered(t *testing.T, n *Node, count int) (receipt []byte, keys []string) {
	t.Helper()
	taken, err := n.TakeKeys(t.Context(), TakeRequest{Count: 2 * count})
	if err != nil {
		t.Fatal(err)
	}
	for i := range count {
		keys = append(keys, string(taken.Bytes[2*i*taken.Length:][:taken.Length]))
	}
	rand.New(rand.NewPCG(1, 1)).Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	synctest.Wait() // the leader has raised the version and refilled its buffer: the next entries are the test's
	return taken.Receipt, keys
}

// returnAtOnce returns keys with one command, under this idempotency key.
func returnAtOnce(t *testing.T, n *Node, op *pb.ReturnKeys, key string) Outcome {
	return n.mutate(t.Context(), &pb.IdempotencyKey{Key: key, Fingerprint: []byte("f")}, &pb.Command{Op: &pb.Command_ReturnKeys{ReturnKeys: op}})
}

// Many keys are returned by one request: others write in between, and a repeat, also of a
// try that ended half-way, has no second effect and the same answer.
func TestReturnManyKeys(t *testing.T) {
	if testing.Short() {
		t.Skip("large; smaller tests run the same goroutines")
	}
	check.Bubble(t, func(t *testing.T) {
		n, err := Open(Config{
			NodeID:         "n1",
			DataDir:        t.TempDir(),
			ClusterAddr:    "n1:1",
			InitialCluster: map[string]string{"n1": "n1:1"},
			AutoInit:       true,
			Network:        memnet.New().Node("n1"),
		})
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		const count = 5 * fsm.MaxReturn
		returned := func() uint64 {
			stats, err := n.Keyspace(t.Context(), Linearizable, "")
			if err != nil {
				t.Fatal(err)
			}
			return stats.Returned
		}
		expect := func(o Outcome, replayed bool, all uint64) {
			t.Helper()
			if o.Err != nil || o.Count != count || o.Replayed != replayed || returned() != all {
				t.Fatalf("%+v, and %d keys are in quarantine, want %d", o, returned(), all)
			}
		}

		receipt, keys := scattered(t, n, count)
		before := n.machine.Applied()
		expect(n.ReturnKeys(t.Context(), "", receipt, keys, nil), false, count)
		if entries := n.machine.Applied() - before; entries < count/fsm.MaxReturn {
			t.Errorf("%d log entries, want at least %v", entries, count/fsm.MaxReturn)
		}
		if o := n.ReturnKeys(t.Context(), "", receipt, keys, nil); !errors.Is(o.Err, fsm.ErrNotReturnable) {
			t.Errorf("again: got %v, want ErrNotReturnable", o.Err)
		}

		receipt, keys = scattered(t, n, count)
		idem := &pb.IdempotencyKey{Key: "k", Fingerprint: []byte("f")}
		parts, err := n.machine.ReturnParts(&pb.ReturnKeys{Receipt: receipt, Keys: keys})
		if err != nil {
			t.Fatal(err)
		}
		for i, part := range parts[:3] {
			if o := returnAtOnce(t, n, part, "k"+[]string{"", "\x001", "\x002"}[i]); o.Err != nil {
				t.Fatal(o.Err)
			}
		}
		expect(n.ReturnKeys(t.Context(), "", receipt, keys, idem), false, 2*count)
		expect(n.ReturnKeys(t.Context(), "", receipt, keys, idem), true, 2*count)

		// Returned by one command, before there were parts.
		receipt, keys = scattered(t, n, count)
		idem.Key = "whole"
		expect(returnAtOnce(t, n, &pb.ReturnKeys{Receipt: receipt, Keys: keys}, idem.Key), false, 3*count)
		expect(n.ReturnKeys(t.Context(), "", receipt, keys, idem), true, 3*count)
	})
}

// A caller that returns many keys gives up half-way: all of them are returned.
func TestReturnManyKeysAndGiveUp(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		ctx, giveUp := context.WithCancel(t.Context())
		defer giveUp()
		var untilGivingUp atomic.Int32 // log entries
		cfg := Config{
			NodeID:         "n1",
			DataDir:        t.TempDir(),
			ClusterAddr:    "n1:1",
			InitialCluster: map[string]string{"n1": "n1:1"},
			AutoInit:       true,
			Network:        memnet.New().Node("n1"),
		}
		cfg.SlowApplies(func() {
			if untilGivingUp.Add(-1) == 0 {
				giveUp()
				time.Sleep(time.Millisecond) // the caller has left by then
			}
		})
		n, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		const count = 4 * fsm.MaxReturn
		receipt, keys := scattered(t, n, count)
		untilGivingUp.Store(2)
		if o := n.ReturnKeys(ctx, "", receipt, keys, nil); !errors.Is(o.Err, fsm.ErrOutcomeUnknown) {
			t.Errorf("got %+v, want ErrOutcomeUnknown", o)
		}
		<-time.After(time.Minute)
		if stats, err := n.Keyspace(t.Context(), Linearizable, ""); err != nil || stats.Returned != count {
			t.Errorf("%d keys are in quarantine, want %d; %v", stats.Returned, count, err)
		}
	})
}

// A key of many gets a link while they are returned: it has the link, and the others are
// returned; or it was returned, and has none.
func TestReturnManyKeysWhileOneIsBound(t *testing.T) {
	if testing.Short() {
		t.Skip("large; smaller tests run the same goroutines")
	}
	check.Bubble(t, func(t *testing.T) {
		n, err := Open(Config{
			NodeID:         "n1",
			DataDir:        t.TempDir(),
			ClusterAddr:    "n1:1",
			InitialCluster: map[string]string{"n1": "n1:1"},
			AutoInit:       true,
			Network:        memnet.New().Node("n1"),
		})
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		receipt, keys := scattered(t, n, 20_000)
		parts, err := n.machine.ReturnParts(&pb.ReturnKeys{Receipt: receipt, Keys: keys})
		if err != nil {
			t.Fatal(err)
		}
		last := parts[len(parts)-1].Keys[0]
		begun := n.machine.Applied() + 1
		bound := make(chan error)
		go func() {
			_ = n.machine.WaitApplied(t.Context(), begun)
			bound <- n.CreateLinks(t.Context(), []CreateRequest{{Create: &pb.CreateLink{TakenKey: last, Link: &pb.Link{Url: "https://example.com/"}}}})[0].Err
		}()
		o := n.ReturnKeys(t.Context(), "", receipt, keys, nil)
		switch linked := <-bound; {
		case errors.Is(linked, fsm.ErrKeyNotTaken) && o.Err == nil:
			t.Log("it was returned first")
		case linked != nil ||
			o.Count != len(keys)-1 ||
			!errors.Is(o.Err, fsm.ErrNotReturnable) ||
			!strings.Contains(o.Err.Error(), last) ||
			!strings.Contains(o.Err.Error(), "the other 19999 keys were returned"):
			t.Errorf("the link: %v; the keys: %v", linked, o.Err)
		}
	})
}
