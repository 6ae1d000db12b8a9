package cluster

import (
	"crypto/rand"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// All keys of a key space were handed out, and some came back one by one. When they have
// left quarantine all of them are handed out again, however they are asked for; only then
// it is exhausted.
func TestScatteredKeysAreHandedOutAgain(t *testing.T) {
	if testing.Short() {
		t.Skip("large; smaller tests run the same goroutines")
	}
	take := func(count int, idempotent bool) func(*Node) (int, error) {
		return func(n *Node) (int, error) {
			r := TakeRequest{Keyspace: "vouchers", Count: count}
			if idempotent {
				r.Idempotency = &pb.IdempotencyKey{Key: rand.Text(), Fingerprint: []byte("f")}
			}
			_, err := n.TakeKeys(n.ctx, r)
			return count, err
		}
	}
	for name, ask := range map[string]func(*Node) (int, error){
		"from the buffer":         take(500, false),
		"from the log":            take(3000, false),
		"with an idempotency key": take(3000, true),
		"a few, from the buffer":  take(3, false),
		"for links": func(n *Node) (made int, err error) {
			requests := make([]CreateRequest, 1000)
			for i := range requests {
				requests[i].Create = &pb.CreateLink{Keyspace: "vouchers", Link: &pb.Link{Url: "http://example.com/"}}
			}
			for _, o := range n.CreateLinks(n.ctx, requests) {
				if err = errors.Join(err, o.Err); o.Err == nil {
					made++
				}
			}
			return made, err
		},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				var ahead atomic.Int64
				n, err := Open(Config{
					NodeID:         "n1",
					DataDir:        t.TempDir(),
					ClusterAddr:    "n1:1",
					InitialCluster: map[string]string{"n1": "n1:1"},
					AutoInit:       true,
					Network:        memnet.New().Node("n1"),
					BufferMax:      2000,
					BufferMin:      100,
					Now:            func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) },
				})
				if err != nil {
					t.Fatal(err)
				}
				defer n.Close()
				space := keyspace.Space{Alphabet: "0123456789", Length: 6, Prefix: "V-"}
				const scattered = 6000
				if _, err := n.CreateKeyspace(t.Context(), &pb.CreateKeyspace{Keyspace: withForm(space, &pb.Keyspace{
					Name: "vouchers",
				}), Floor: 1_000_000 - 2*scattered}, nil); err != nil {
					t.Fatal(err)
				}
				for range 4 {
					keys, err := n.TakeKeys(t.Context(), TakeRequest{Keyspace: "vouchers", Count: 2 * scattered / 4})
					if err != nil {
						t.Fatal(err)
					}
					var back []string
					for i := range scattered / 4 {
						back = append(back, string(keys.Bytes[2*i*keys.Length:][:keys.Length]))
					}
					if o := n.ReturnKeys(t.Context(), "", keys.Receipt, back, nil); o.Err != nil {
						t.Fatal(o.Err)
					}
				}
				ahead.Store(int64(fsm.Quarantine + time.Minute))
				<-time.After(keybuf.ExhaustedRetry)
				for total := 0; total < scattered; {
					got, err := ask(n)
					total += got
					if err != nil && total > scattered*9/10 {
						return // of the last ones some are in the buffer, and some are not
					}
					if err != nil {
						t.Fatalf("after %d keys: %v", total, err)
					}
				}
				if _, err := take(1, false)(n); !errors.Is(err, fsm.ErrKeyspaceExhausted) {
					t.Errorf("one more: got %v, want ErrKeyspaceExhausted", err)
				}
			})
		})
	}
}
