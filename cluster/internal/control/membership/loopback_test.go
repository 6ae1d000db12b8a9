package membership

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestAnAdminAddsNoOtherMachineToALeaderOnLoopback(t *testing.T) {
	const foreign = "203.0.113.7:1" // reserved for documentation, and never dialed
	if !isOtherMachine(t.Context(), foreign) {
		t.Skip("this machine can bind any address")
	}

	withLeader(t, "n1", func(t *testing.T, l *leader) {
		r := &clusterpb.JoinRequest{Id: "n2", Cluster: foreign}
		check.NoError(t, l.m.checkLoopback(t.Context(), r))

		l.Reconfigure("n1", raft.Server{ID: "n1", Address: "127.0.0.1:1"})
		check.ErrorIs(t, l.m.checkLoopback(t.Context(), r), failure.ErrRefused, "loopback")

		r.Cluster = "127.0.0.1:2"
		check.NoError(t, l.m.checkLoopback(t.Context(), r))
	})
}
