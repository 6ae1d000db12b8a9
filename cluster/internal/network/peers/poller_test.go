package peers

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

var servers = []raft.Server{{ID: "self", Address: "a:1"}, {ID: "full", Address: "b:1"}, {
	ID:       "down",
	Address:  "c:1",
	Suffrage: raft.Nonvoter,
}}

// newPoller returns a poller of the servers. The one whose disk is full reports as Applied how often it was asked.
func newPoller(t *testing.T) *Poller {
	var asked atomic.Uint64
	conns := make(chan net.Conn, 1)
	accept := func() (net.Conn, mux.Identity, error) {
		if conn, ok := <-conns; ok {
			return conn, mux.Identity{}, nil
		}
		return nil, mux.Identity{}, net.ErrClosed
	}
	server := rpc.NewServer(accept, map[rpc.Method]rpc.Handler{MethodStatus: func(context.Context, mux.Identity, []byte) ([]byte, error) {
		return proto.Marshal(&clusterpb.StatusResponse{Fault: "disk full", Applied: asked.Add(1)})
	}}, nil, hclog.NewNullLogger())
	client := rpc.NewClient(func(_ context.Context, target string) (net.Conn, error) {
		if target != Target(servers[1]) {
			return nil, errors.New("connection refused")
		}
		ours, theirs := net.Pipe()
		conns <- theirs
		return ours, nil
	}, nil)
	t.Cleanup(func() {
		client.Close()
		close(conns)
		server.Close()
	})
	return NewPoller(Config{
		Self:         "self",
		Client:       client,
		Servers:      func() ([]raft.Server, error) { return slices.Clone(servers), nil },
		OwnStatus:    func() *clusterpb.StatusResponse { return &clusterpb.StatusResponse{} },
		Unreplicated: func(raft.ServerID) error { return nil },
	})
}

func TestWhoIsHealthy(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		p := newPoller(t)
		all, err := p.Poll(t.Context(), All)
		if err != nil || len(all) != 3 {
			t.Fatalf("got %v, %v; want len(all) = 3 and no error", all, err)
		}
		if self, full, down := all[0].Problem(), all[1].Problem(), all[2].Problem(); self != nil ||
			full == nil ||
			!errors.Is(down, rpc.ErrNotSent) {
			t.Errorf("self: %v; full: %v; down: %v; want no error, an error and ErrNotSent",
				self, full, down)
		}
		if voters, _ := p.Poll(t.Context(), IsVoter); len(voters) != 2 || voters[1].Status.Applied != 2 {
			t.Errorf("want both voters with new answers, got %v", voters)
		}
	})
}
