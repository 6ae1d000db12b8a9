package cluster

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"runtime"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux/muxtest"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/raftnet"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// wireTarget is a port with raft's transport and RPC behind it.
type wireTarget struct {
	network *memnet.Host
	mux     *mux.Mux
	client  *rpc.Client
}

func newWireTarget(t testing.TB) *wireTarget {
	target := &wireTarget{network: memnet.New().Node("a")}
	target.mux = muxtest.Start(t, target.network, "a")
	server := rpc.NewServer(target.mux.AcceptRPC, map[rpc.Method]rpc.Handler{
		peers.MethodStatus: func(_ context.Context, _ mux.Identity, payload []byte) ([]byte, error) { return payload, nil },
		peers.MethodTake:   func(context.Context, mux.Identity, []byte) ([]byte, error) { return nil, ErrNotLeader },
	}, failure.Encode, hclog.NewNullLogger())
	target.client = rpcClientOf(target.mux)
	t.Cleanup(func() { errors.Join(target.client.Close(), server.Close(), target.mux.Close()) })
	tr := raftnet.New(target.mux.RaftLayer(), hclog.NewNullLogger())
	t.Cleanup(func() { tr.Close() })
	done := t.Context().Done() // a fuzz target must not call f.Context
	go func() {
		for {
			select {
			case rpc := <-tr.Consumer():
				if rpc.Reader != nil {
					io.Copy(io.Discard, rpc.Reader)
				}
				rpc.Respond(nil, errors.New("no raft here"))
			case <-done:
				return
			}
		}
	}()
	target.serves(t)
	return target
}

func rpcClientOf(m *mux.Mux) *rpc.Client {
	return peers.NewClient(m, failure.Decode)
}

// conversations returns what real callers send to a target.
func (target *wireTarget) conversations(t testing.TB) (all [][]byte) {
	t.Helper()
	say := func(what func(*mux.Mux)) {
		rec := &memnet.Recorder{Network: target.network}
		w := muxtest.Start(t, rec, "b")
		what(w)
		w.Close()
		all = append(all, rec.Sent)
	}
	say(func(w *mux.Mux) {
		c := rpcClientOf(w)
		defer c.Close()
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		for _, m := range []rpc.Method{peers.MethodStatus, peers.MethodTake, 99} {
			c.Call(ctx, "a", m, []byte("payload"))
		}
	})
	header := raft.RPCHeader{ProtocolVersion: 3, ID: []byte("n"), Addr: []byte("n:1")}
	for _, what := range []func(*raftnet.Transport){
		func(tr *raftnet.Transport) {
			tr.AppendEntries("a", "a", &raft.AppendEntriesRequest{
				RPCHeader: header,
				Term:      7,
				Entries:   []*raft.Log{{Index: 1, Term: 1, Data: []byte("x")}},
			}, &raft.AppendEntriesResponse{})
		},
		func(tr *raftnet.Transport) {
			tr.RequestVote("a", "a", &raft.RequestVoteRequest{RPCHeader: header, Term: 7}, &raft.RequestVoteResponse{})
		},
		func(tr *raftnet.Transport) {
			tr.InstallSnapshot("a", "a", &raft.InstallSnapshotRequest{RPCHeader: header, Size: 5}, &raft.InstallSnapshotResponse{}, bytes.NewReader([]byte("state")))
		},
	} {
		say(func(w *mux.Mux) {
			tr := raftnet.New(w.RaftLayer(), hclog.NewNullLogger())
			defer tr.Close()
			what(tr)
		})
	}
	return all
}

// claimed is the memory that a connection may use in addition to what it has sent: buffers, and
// what one frame may allocate ahead of its bytes.
const claimed = 3 << 20

// Whatever arrives at the port, the connection is eventually closed, and others are served. Its
// memory is proportional to the bytes received, except on a raft connection: raft's decoder
// allocates the claimed length of a time value, up to 4 GiB, but only touches the part that
// arrives.
func FuzzWire(f *testing.F) {
	target := newWireTarget(f)
	hello, _ := proto.Marshal(&pb.Hello{NodeId: "n"})
	handshake := "KGS1K\x00" + string(rune(len(hello))) + string(hello) + "\x00\x00"
	for _, said := range target.conversations(f) {
		f.Add(said)
		f.Add(said[:len(said)-3])
	}
	for _, said := range []string{
		"", "GET / HTTP/1.1\r\n\r\n", "\x16\x03\x01\x00\x05\x01\x00\x00\x01\x00", "KGS1K\xff\xff", handshake,
		handshake + "\x02\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x01", // claims 32 MiB
		handshake + "\x00\x00\x00\x0a\x00\x00\x00\x00\x00\x00\x00\x00\x01\x00",
		"KGS1R" + handshake[5:] + "\x00\xdf\xff\xff\xff\xff", // a map of 2^32-1 fields
		"KGS1R" + handshake[5:] + "\x00\x81\xa7Entries\xdd\xff\xff\xff\xff",
		"KGS1R" + handshake[5:] + "\x00\x81\xa6Leader\xc6\xff\xff\xff\xff",
	} {
		f.Add([]byte(said))
	}
	f.Fuzz(func(t *testing.T, said []byte) {
		conn, err := target.network.Dial("a", time.Second)
		if err != nil {
			t.Fatal(err)
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		conn.SetDeadline(time.Now().Add(10 * time.Second))
		go io.Copy(io.Discard, conn)
		if _, err := conn.Write(said); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatal("neither read nor closed")
		}
		conn.Close()
		// The port accepts in order. Otherwise it might not know conn yet, and its cost would count for the next input.
		if _, err := target.mux.Probe("a", 10*time.Second); err != nil {
			t.Fatal(err)
		}
		check.Until(t, 10*time.Second, func() (bool, string) {
			return target.mux.Connections() <= 2 /* both ends of its own call */, "the connection is given up"
		})
		runtime.ReadMemStats(&after)
		cost := after.TotalAlloc - before.TotalAlloc
		if cost > claimed+100*uint64(len(said)) && !bytes.HasPrefix(said, []byte("KGS1R")) {
			t.Fatalf("%d bytes cost %d bytes of memory", len(said), cost)
		}
		target.serves(t)
	})
}

// serves checks that a call is answered.
func (target *wireTarget) serves(t testing.TB) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	if got, err := target.client.Call(ctx, "a", peers.MethodStatus, []byte("still there")); err != nil || string(got) != "still there" {
		t.Fatalf(`got %q, %v; want "still there" and no error`, got, err)
	}
}
