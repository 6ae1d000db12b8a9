package parttest

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// Node says how a simulated node answers.
type Node struct {
	Disk, Fault    string
	Commands       uint32
	CommandsInUse  uint32
	RequiresTokens bool
	TokensOff      bool
	Lag            uint64 // entries that it has neither stored nor applied
	Down           bool   // a call fails at once
	Hangs          bool   // a call times out
	Unreplicated   error
}

// Cluster is a cluster as its leader, Self, sees it: a Log, and members that answer a real
// peers.Poller. There is no raft and no network. It is safe for concurrent use.
type Cluster struct {
	*Log
	Client *rpc.Client
	Peers  *peers.Poller

	mu      sync.Mutex
	servers []raft.Server
	nodes   map[string]Node
}

// Address returns the address of a node.
func Address(id string) string { return id + ":1" }

// DiskID returns the id of a node's first data directory.
func DiskID(id string) string { return "disk of " + id }

// NewCluster returns a cluster with these voters and an empty state. Every other id is a
// healthy node too, but no member.
func NewCluster(t *testing.T, voters ...string) *Cluster {
	t.Helper()
	c := &Cluster{Log: emptyLog(t), nodes: map[string]Node{}}
	for _, id := range voters {
		c.servers = append(c.servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(Address(id))})
	}

	c.Client = connect(t, map[rpc.Method]rpc.Handler{peers.MethodStatus: c.answer})
	c.Peers = peers.NewPoller(peers.Config{
		Self:         Self,
		Client:       c.Client,
		Servers:      func() ([]raft.Server, error) { return c.Servers(), nil },
		OwnStatus:    func() *clusterpb.StatusResponse { return c.Status(Self) },
		Unreplicated: func(id raft.ServerID) error { return c.node(string(id)).Unreplicated },
	})
	return c
}

// FormedCluster returns a cluster that lists its voters, and uses the given command set.
func FormedCluster(t *testing.T, version uint32, voters ...string) *Cluster {
	t.Helper()
	c := NewCluster(t, voters...)
	c.form(version)
	for _, id := range voters {
		c.Must(&pb.Command{Op: &pb.Command_PutNode{PutNode: &pb.PutNode{Node: &pb.Node{
			Id:      id,
			DiskId:  DiskID(id),
			Cluster: Address(id),
		}}}})
	}
	return c
}

func (c *Cluster) answer(ctx context.Context, to mux.Identity, _ []byte) ([]byte, error) {
	n := c.node(to.NodeID)
	if n.Hangs {
		cancelable.Sleep(ctx, time.Minute)
	}
	if n.Hangs || n.Down {
		return nil, errors.New("no answer")
	}
	return proto.Marshal(c.Status(to.NodeID))
}

func (c *Cluster) node(id string) Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[id]
}

// Set changes how a node answers. The zero Node is healthy, has its first data directory, and
// knows all commands.
func (c *Cluster) Set(id string, n Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[id] = n
}

// Status returns a node's status.
func (c *Cluster) Status(id string) *clusterpb.StatusResponse {
	n, applied := c.node(id), c.Machine.Applied()
	applied -= min(applied, n.Lag)
	return &clusterpb.StatusResponse{
		Node:           id,
		Disk:           cmp.Or(n.Disk, DiskID(id)),
		Http:           "http://" + id,
		Commands:       cmp.Or(n.Commands, fsm.Version),
		CommandsInUse:  n.CommandsInUse,
		Fault:          n.Fault,
		RequiresTokens: n.RequiresTokens,
		TokensOff:      n.TokensOff,
		Applied:        applied,
		LastLog:        applied,
	}
}

// Servers returns raft's configuration.
func (c *Cluster) Servers() []raft.Server {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.servers)
}

// Reconfigure removes a member from raft's configuration, and adds others.
func (c *Cluster) Reconfigure(remove raft.ServerID, add ...raft.Server) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.servers = append(slices.DeleteFunc(c.servers, func(s raft.Server) bool { return s.ID == remove }), add...)
}
