package forward

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A key request that waited for the RPC before it would take up to twice as long to a leader in another zone.
func TestOnlyALeaderThatHasAnsweredQuicklyIsNear(t *testing.T) {
	var roundTrips pace.RoundTrips
	leader := &remoteLeader{id: "n1", router: &Router{cfg: Config{RoundTrips: &roundTrips}}}
	check.Equal(t, leader.keyRequestsAreQuick(), false)

	roundTrips.Observe("n1", time.Millisecond)
	check.Equal(t, leader.keyRequestsAreQuick(), false)

	roundTrips.Observe("n1", 100*time.Microsecond)
	check.Equal(t, leader.keyRequestsAreQuick(), true)
}

// routerTo returns a router whose leader, n1, answers requests for keys and commands with handle.
func routerTo(t *testing.T, handle rpc.Handler) *Router {
	own, other := net.Pipe()
	conns := make(chan net.Conn, 1)
	conns <- other
	close(conns)
	accept := func() (net.Conn, mux.Identity, error) {
		if conn, ok := <-conns; ok {
			return conn, mux.Identity{}, nil
		}
		return nil, mux.Identity{}, net.ErrClosed
	}

	handlers := map[rpc.Method]rpc.Handler{peers.MethodTake: handle, peers.MethodPropose: handle}
	server := rpc.NewServer(accept, handlers, failure.Encode, hclog.NewNullLogger())
	client := rpc.NewClient(func(context.Context, string) (net.Conn, error) { return own, nil }, failure.Decode)
	t.Cleanup(func() {
		client.Close()
		server.Close()
	})

	router := &Router{ctx: t.Context(), cfg: Config{Client: client, RoundTrips: &pace.RoundTrips{}}}
	router.set("n1", "n1:1", 1)
	return router
}

func TestAKeyRequestThatIsHeldBackIsNotSentToADeposedLeader(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		// The leader answers one RPC quickly, and then falls silent.
		var rpcs atomic.Int32
		router := routerTo(t, func(ctx context.Context, _ mux.Identity, _ []byte) ([]byte, error) {
			if rpcs.Add(1) > 1 {
				<-ctx.Done()
			}
			time.Sleep(nearRoundTrip)
			answer := &clusterpb.TakeAnswer{Grants: []*pb.Grant{{Count: 1}}, Keys: []byte("key")}
			return proto.Marshal(&clusterpb.TakeResponse{Answers: []*clusterpb.TakeAnswer{answer}})
		})

		leader := router.Current()
		take := func() <-chan error {
			result := make(chan error, 1)
			go func() {
				_, err := leader.TakeKeys(t.Context(), "", 1, "")
				result <- err
			}()
			synctest.Wait()
			return result
		}

		check.NoError(t, <-take())
		sent := take()
		heldBack := take()
		check.Equal(t, rpcs.Load(), 2)

		router.set("", "", 2)
		check.Equal(t, failure.MaybeDone(<-sent), true)
		check.Equal(t, <-heldBack, failure.ErrNotLeader)
		check.Equal(t, router.Unanswered(), 1)
	})
}

func TestNoKeyRequestWaitsBehindALargeOne(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var rpcs atomic.Int32
		router := routerTo(t, func(ctx context.Context, _ mux.Identity, _ []byte) ([]byte, error) {
			rpcs.Add(1)
			<-ctx.Done()
			return nil, ctx.Err()
		})
		router.cfg.RoundTrips.Observe("n1", nearRoundTrip)

		for _, count := range []int{maxMergedKeys + 1, 1} {
			go router.Current().TakeKeys(t.Context(), "", count, "")
			synctest.Wait()
		}
		check.Equal(t, rpcs.Load(), 2)
	})
}

func TestAnsweredKeyRequestsHoldUpNoOthers(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		router := routerTo(t, func(context.Context, mux.Identity, []byte) ([]byte, error) {
			return nil, failure.ErrRefused
		})
		router.cfg.RoundTrips.Observe("n1", nearRoundTrip)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		for range maxRPCsInFlight {
			for _, count := range []int{1, maxMergedKeys + 1} {
				_, err := router.Current().TakeKeys(ctx, "", count, "")
				check.ErrorIs(t, err, failure.ErrRefused)
			}
		}
		check.Equal(t, router.remote.keyRequestsAreQuick(), true)
	})
}

func TestWritesOverlapAtANearLeader(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var rpcs atomic.Int32
		router := routerTo(t, func(ctx context.Context, _ mux.Identity, _ []byte) ([]byte, error) {
			rpcs.Add(1)
			<-ctx.Done()
			return nil, ctx.Err()
		})
		router.cfg.RoundTrips.Observe("n1", nearRoundTrip)

		for range maxRPCsInFlight {
			go router.Current().Propose(t.Context(), []*pb.Command{{}})
			synctest.Wait()
		}
		check.Equal(t, rpcs.Load(), maxRPCsInFlight)
	})
}
