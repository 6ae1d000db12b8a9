package transfer

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/core/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/core/leadership"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/cluster/internal/parttest"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// The node loses leadership and wins it again while it chooses a successor. Nobody would end a pause that the
// transfer of the old term began in the new one.
func TestALateTransferDoesNotPauseTheNextTerm(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		log, r := parttest.NewLog(t), parttest.NewRaft(t, nil)
		guard, _ := parttest.NewDisk(t)
		keys := issuer.New(issuer.Config{
			Leadership: r.Leadership,
			Machine:    log.Machine,
			Stopping:   func() bool { return true },
		})
		router := forward.NewRouter(t.Context(), forward.Config{Node: parttest.Self, Raft: r.Raft}) // it misses the elections
		r.Lead(leadership.Work{Open: keys.Open, Close: keys.Close})
		m := New(Config{
			Node:       parttest.Self,
			Leadership: r.Leadership,
			Issuer:     keys,
			Router:     router,
			Disk:       guard,
			Log:        hclog.NewNullLogger(),
			Spawn:      func(task func(context.Context)) { parttest.Go(t, task) },
			Peers: peers.NewPoller(peers.Config{
				Client: parttest.NewClient(t, func(rpc.Method) (proto.Message, error) {
					return &clusterpb.StatusResponse{}, nil
				}, peers.MethodStatus),
				Servers: func() ([]raft.Server, error) {
					r.Follow("n2")
					r.AwaitElection()
					return []raft.Server{{ID: "n2"}}, nil
				},
				Unreplicated: func(raft.ServerID) error { return nil },
			}),
		})
		if err := m.To(t.Context(), ""); !errors.Is(err, failure.ErrNotLeader) {
			t.Errorf("the transfer: got %v, want ErrNotLeader", err)
		}
		synctest.Wait()
		if !r.Leadership.Serves() || r.Leadership.Paused() {
			t.Errorf("serves: %t, paused: %t; want true and false",
				r.Leadership.Serves(), r.Leadership.Paused())
		}
	})
}
