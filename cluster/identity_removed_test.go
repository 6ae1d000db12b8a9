package cluster

import (
	"errors"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/admin/tokens"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// The process of a removed node goes on, with its connections: the old leader, and
// the next one, answer it nothing, and it learns that it was removed.
func TestARemovedNodeIsNotServed(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		initial := map[string]string{"n1": "n1:1", "n2": "n2:1", "n3": "n3:1", "n4": "n4:1"}
		network, nodes := memnet.New(), map[string]*Node{}
		for id, addr := range initial {
			n, err := Open(Config{
				NodeID:         id,
				DataDir:        t.TempDir(),
				ClusterAddr:    addr,
				InitialCluster: initial,
				AutoInit:       true,
				Network:        network.Node(id),
			})
			if err != nil {
				t.Fatal(err)
			}
			defer n.Close()
			nodes[id] = n
		}
		for _, n := range nodes {
			if _, err := n.TakeKeys(t.Context(), TakeRequest{Count: 1}); err != nil {
				t.Fatal(err)
			}
		}
		<-time.After(5 * time.Second) // all are registered
		leader := nodes["n1"].router.Current().ID
		gone, next := "", ""
		for id := range nodes {
			if id != leader {
				gone, next = id, gone
			}
		}
		ask := func(to string) (propose, take, join error) {
			cmd := tokens.Create(fsm.NewToken(), &pb.CreateToken{Role: pb.Role_ADMIN})
			propose = peers.Call(t.Context(), nodes[gone].client, initial[to], peers.MethodPropose, &clusterpb.ProposeRequest{Commands: []*pb.Command{cmd}}, &clusterpb.ProposeResponse{})
			take = peers.Call(t.Context(), nodes[gone].client, initial[to], peers.MethodTake, &clusterpb.TakeRequest{Takes: []*clusterpb.TakeOne{{Count: 3}}}, &clusterpb.TakeResponse{})
			join = peers.Call(t.Context(), nodes[gone].client, initial[to], peers.MethodJoin, &clusterpb.JoinRequest{
				Id:      "n5",
				Disk:    "d",
				Cluster: "n5:1",
			}, &clusterpb.JoinResponse{})
			return propose, take, join
		}
		for _, to := range []string{leader, next} { // both have a connection now
			if _, err := nodes[gone].peers.StatusAt(t.Context(), initial[to]); err != nil {
				t.Fatal(err)
			}
		}
		if propose, take, _ := ask(leader); propose != nil || take != nil {
			t.Fatalf("as a member: %v, %v", propose, take)
		}
		if err := nodes[leader].Remove(t.Context(), gone, false); err != nil {
			t.Fatal(err)
		}
		for _, to := range []string{leader, next} {
			if err := nodes[leader].Transfer(t.Context(), to); err != nil {
				t.Fatal(err)
			}
			for !nodes[to].leadership.Serves() {
				<-time.After(time.Millisecond)
			}
			propose, take, join := ask(to)
			for what, err := range map[string]error{"propose": propose, "take": take, "join": join} {
				if !errors.Is(err, ErrNotLeader) {
					t.Errorf("%s, removed, asks %s to %s: got %v; want ErrNotLeader",
						gone, to, what, err)
				}
			}
		}
		<-time.After(10 * time.Second)
		if fault := nodes[gone].dir.Fault(); fault == nil ||
			!errors.Is(fault, fsm.ErrNodeConflict) && !errors.As(fault, new(*RefusedError)) {
			t.Errorf("%s was removed and knows only %v", gone, fault)
		}
	})
}
