package cluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// takeAndBind takes a key, does something, and makes a link under the key.
func takeAndBind(t *testing.T, n *Node, between func(context.Context)) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	keys, err := n.TakeKeys(ctx, TakeRequest{Count: 1})
	if err != nil {
		t.Fatal(err)
	}
	between(ctx)
	link := &pb.CreateLink{TakenKey: string(keys.Bytes), Link: &pb.Link{Url: "https://a.example/"}}
	if o := n.CreateLinks(ctx, []CreateRequest{{Create: link}})[0]; o.Err != nil {
		t.Fatalf("bind %s: %v", keys.Bytes, o.Err)
	}
}

// A caller keeps the keys that it got before a transfer that failed.
func TestTakenKeyAfterAFailedHandOver(t *testing.T) {
	n := alone(t)
	for range 5 {
		takeAndBind(t, n, func(ctx context.Context) { failTransfer(t, n, ctx) })
	}
}

// A request for a key that is still in the buffer keeps its answer after somebody else has taken that key.
func TestARefusedGuessIsRemembered(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		n := alone(t)
		take := func() string {
			keys, err := n.TakeKeys(t.Context(), TakeRequest{Count: 1})
			if err != nil {
				t.Fatal(err)
			}
			return string(keys.Bytes)
		}
		perm, _, err := n.machine.Space("")
		if err != nil {
			t.Fatal(err)
		}
		at, _ := perm.Position(take())
		next := string(perm.AppendKey(nil, at+1))
		guess := func() Outcome {
			return n.CreateLinks(t.Context(), []CreateRequest{{
				Create:      &pb.CreateLink{TakenKey: next, Link: &pb.Link{Url: "https://a.example/"}},
				Idempotency: &pb.IdempotencyKey{Key: "guess", Fingerprint: []byte("guess")},
			}})[0]
		}
		if o := guess(); !errors.Is(o.Err, fsm.ErrKeyNotTaken) {
			t.Fatalf("while the key is in the buffer: got %+v, want ErrKeyNotTaken", o)
		}
		if got := take(); got != next {
			t.Fatalf("this test has shown nothing: %s was issued, not %s", got, next)
		}
		if o := guess(); !errors.Is(o.Err, fsm.ErrKeyNotTaken) || !o.Replayed {
			t.Errorf("after the key was issued: got %+v, want Replayed = true and ErrKeyNotTaken",
				o)
		}
	})
}

// The first keys of a lease are handed out while the last are still encoded.
func TestTakenKeyOfALeaseOnItsWay(t *testing.T) {
	const addr = "n1:1"
	n, err := Open(Config{
		NodeID:         "n1",
		DataDir:        t.TempDir(),
		ClusterAddr:    addr,
		InitialCluster: map[string]string{"n1": addr},
		AutoInit:       true,
		Heartbeat:      50 * time.Millisecond,
		Election:       50 * time.Millisecond,
		Network:        memnet.New().Node("n1"),
		Keyspace:       keyspace.Space{Alphabet: keyspace.Base62, Length: 6},
		BufferMin:      1_000_000,
		BufferMax:      1_000_000,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	for range 50 {
		takeAndBind(t, n, func(context.Context) {})
	}
}
