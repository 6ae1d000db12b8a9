package raftnet

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// oneConn is a network in which every address leads to conn.
type oneConn struct {
	net.Listener
	conn net.Conn
}

func (l oneConn) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) { return l.conn, nil }

// A snapshot to a vanished machine blocks replication to that node for hours. kgs gives up if a write takes a
// minute.
func TestASnapshotEndsWhenThePeerStopsReading(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		listener, err := memnet.New().Node("a").Listen("a")
		if err != nil {
			t.Fatal(err)
		}
		near, far := net.Pipe()
		defer far.Close()
		transport := New(oneConn{listener, near}, hclog.NewNullLogger())
		defer transport.Close()
		sent := make(chan error, 1)
		go func() {
			request := &raft.InstallSnapshotRequest{Term: 1, Size: 1 << 30}
			sent <- transport.InstallSnapshot("b", "b", request, &raft.InstallSnapshotResponse{}, bytes.NewReader(make([]byte, 8<<20)))
		}()
		for range 5 {
			time.Sleep(stallTimeout / 2)
			if _, err := io.CopyN(io.Discard, far, 1<<20); err != nil {
				t.Fatalf("a slow peer was dropped: %v", err)
			}
		}
		select {
		case err := <-sent:
			if !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("got %v, want a timeout", err)
			}
		case <-time.After(2 * stallTimeout):
			t.Error("the leader still waits for the peer")
		}
	})
}
