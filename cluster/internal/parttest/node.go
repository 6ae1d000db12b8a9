package parttest

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
)

// NewDisk returns the guard of a disk that has space until the caller calls fillDisk.
func NewDisk(t *testing.T) (g *disk.Guard, fillDisk func()) {
	t.Helper()
	fs := &fillable{FS: vfs.NewMem()}
	g, err := disk.NewGuard(t.Context(), fs, "", Self, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	return g, func() {
		fs.completelyFull.Store(true)
		Go(t, g.Run)
		time.Sleep(time.Second)
	}
}

type fillable struct {
	vfs.FS
	completelyFull atomic.Bool
}

func (s *fillable) GetDiskUsage(string) (vfs.DiskUsage, error) {
	if s.completelyFull.Load() {
		return vfs.DiskUsage{AvailBytes: 2 << 20, TotalBytes: 64 << 20}, nil
	}
	return vfs.DiskUsage{AvailBytes: 32 << 20, TotalBytes: 64 << 20}, nil
}

// NewClient returns a client whose calls with these methods go to answer, whatever their target.
func NewClient(t *testing.T, answer func(rpc.Method) (proto.Message, error), methods ...rpc.Method) *rpc.Client {
	handlers := map[rpc.Method]rpc.Handler{}
	for _, m := range methods {
		handlers[m] = func(context.Context, mux.Identity, []byte) ([]byte, error) {
			response, err := answer(m)
			if err != nil {
				return nil, err
			}
			return proto.Marshal(response)
		}
	}
	return connect(t, handlers)
}

// connect returns a client of one server, which answers for all nodes. A handler gets the
// identity of the dialed node.
func connect(t *testing.T, handlers map[rpc.Method]rpc.Handler) *rpc.Client {
	type dialed struct {
		conn net.Conn
		id   string
	}
	conns := make(chan dialed)
	server := rpc.NewServer(func() (net.Conn, mux.Identity, error) {
		select {
		case next := <-conns:
			return next.conn, mux.Identity{NodeID: next.id}, nil
		case <-t.Context().Done():
			return nil, mux.Identity{}, net.ErrClosed
		}
	}, handlers, failure.Encode, hclog.NewNullLogger())

	client := rpc.NewClient(func(_ context.Context, target string) (net.Conn, error) {
		_, addr := mux.Split(target)
		id, _, _ := net.SplitHostPort(addr)
		near, far := net.Pipe()
		select {
		case conns <- dialed{far, id}:
			return near, nil
		case <-t.Context().Done():
			return nil, net.ErrClosed
		}
	}, failure.Decode)

	t.Cleanup(func() {
		client.Close()
		server.Close()
	})
	return client
}
