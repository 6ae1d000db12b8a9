package raftnet

import (
	"bytes"
	"io"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux/muxtest"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

func TestASmallSnapshotCrossesANarrowLink(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		const size = 500_000
		net := memnet.New()
		net.Limit("a", "b", 60_000)
		a := New(muxtest.Start(t, net.Node("a"), "a").RaftLayer(), hclog.NewNullLogger())
		defer a.Close()
		b := New(muxtest.Start(t, net.Node("b"), "b").RaftLayer(), hclog.NewNullLogger())
		defer b.Close()
		go func() {
			rpc := <-b.Consumer()
			_, err := io.Copy(io.Discard, rpc.Reader)
			rpc.Respond(&raft.InstallSnapshotResponse{}, err)
		}()
		request := &raft.InstallSnapshotRequest{Term: 1, Size: size}
		if err := a.InstallSnapshot("b", "b", request, &raft.InstallSnapshotResponse{}, bytes.NewReader(make([]byte, size))); err != nil {
			t.Error(err)
		}
	})
}
