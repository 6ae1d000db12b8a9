// Package peerstest simulates what surrounds a leader's task in a test: a state machine in memory that applies
// commands at once, and members that answer a real peers.Poller. There is no raft and no network, so it works in a
// synctest bubble.
package peerstest

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// Node says how a simulated node answers.
type Node struct {
	Disk, Fault    string
	Commands       uint32
	RequiresTokens bool
	Lag            uint64 // entries that it has neither stored nor applied
	Down           bool   // a call fails at once
	Hangs          bool   // a call times out
	Unreplicated   error
}

// Cluster is a cluster as its leader, n1, sees it. It is safe for concurrent use.
type Cluster struct {
	Machine *fsm.Machine
	Client  *rpc.Client
	Peers   *peers.Poller

	t        *testing.T
	applying sync.Mutex

	mu      sync.Mutex
	servers []raft.Server
	nodes   map[string]Node
}

// Address returns the address of a node.
func Address(id string) string { return id + ":1" }

// Disk returns the id of a node's first data directory.
func Disk(id string) string { return "disk of " + id }

// New returns a cluster with these voters and an empty state. Every other id is a healthy node too, but no member.
func New(t *testing.T, voters ...string) *Cluster {
	t.Helper()
	c := &Cluster{t: t, nodes: map[string]Node{}}
	db, err := store.Open(store.Options{Dir: "state", FS: vfs.NewMem()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	if c.Machine, err = fsm.New(db); err != nil {
		t.Fatal(err)
	}
	for _, id := range voters {
		c.servers = append(c.servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(Address(id))})
	}
	c.connect()
	c.Peers = peers.NewPoller(peers.Config{
		Self: "n1", Client: c.Client,
		Servers:      func() ([]raft.Server, error) { return c.Servers(), nil },
		OwnStatus:    func() *clusterpb.StatusResponse { return c.Status("n1") },
		Unreplicated: func(id raft.ServerID) error { return c.node(string(id)).Unreplicated },
	})
	return c
}

// Formed returns a cluster that lists its voters, and uses this version of the command set.
func Formed(t *testing.T, version uint32, voters ...string) *Cluster {
	t.Helper()
	c, secret := New(t, voters...), make([]byte, 32)
	c.MustApply(&pb.Command{Op: &pb.Command_InitCluster{InitCluster: &pb.InitCluster{ClusterId: "c", ReceiptSecret: secret,
		Keyspaces: []*pb.Keyspace{{Name: fsm.DefaultKeyspace, PermutationKey: secret, Alphabet: keyspace.Base62, Length: 6}}}}})
	if version > 1 {
		c.MustApply(&pb.Command{Op: &pb.Command_RaiseVersion{RaiseVersion: &pb.RaiseVersion{Version: version}}})
	}
	for _, id := range voters {
		c.MustApply(&pb.Command{Op: &pb.Command_PutNode{PutNode: &pb.PutNode{Node: &pb.Node{Id: id, DiskId: Disk(id), Cluster: Address(id)}}}})
	}
	return c
}

// connect creates the client. One server answers for all nodes: a connection's identity names the dialed one.
func (c *Cluster) connect() {
	type call struct {
		conn net.Conn
		to   string
	}
	calls, ctx := make(chan call), c.t.Context()
	server := rpc.NewServer(func() (net.Conn, mux.Identity, error) {
		select {
		case next := <-calls:
			return next.conn, mux.Identity{NodeID: next.to}, nil
		case <-ctx.Done():
			return nil, mux.Identity{}, net.ErrClosed
		}
	}, map[rpc.Method]rpc.Handler{peers.MethodStatus: c.answer}, failure.Encode, hclog.NewNullLogger())
	c.Client = rpc.NewClient(func(_ context.Context, target string) (net.Conn, error) {
		_, addr := mux.Split(target)
		id, _, _ := net.SplitHostPort(addr)
		ours, theirs := net.Pipe()
		select {
		case calls <- call{theirs, id}:
			return ours, nil
		case <-ctx.Done():
			return nil, net.ErrClosed
		}
	}, failure.Decode)
	c.t.Cleanup(func() {
		c.Client.Close()
		server.Close()
	})
}

func (c *Cluster) answer(ctx context.Context, to mux.Identity, _ []byte) ([]byte, error) {
	n := c.node(to.NodeID)
	if n.Hangs {
		await.Sleep(ctx, time.Minute)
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

// Set changes how a node answers. The zero Node is healthy, has its first data directory, and knows all commands.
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
		Node: id, Disk: cmp.Or(n.Disk, Disk(id)), Http: "http://" + id, Commands: cmp.Or(n.Commands, fsm.Version),
		Fault: n.Fault, RequiresTokens: n.RequiresTokens, Applied: applied, LastLog: applied,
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

// Apply is a propose.ApplyFunc.
func (c *Cluster) Apply(_ context.Context, cmd *pb.Command, others ...*pb.Command) (*pb.Result, error) {
	results, err := c.apply(1, append([]*pb.Command{cmd}, others...))
	if err != nil {
		return nil, err
	}
	return propose.Answer{Result: results[0][0]}.Get()
}

// MustApply applies a command that the state machine must accept.
func (c *Cluster) MustApply(cmd *pb.Command) {
	c.t.Helper()
	if _, err := c.Apply(c.t.Context(), cmd); err != nil {
		c.t.Fatal(err)
	}
}

// Advance raises the applied index, as if so many entries had been written.
func (c *Cluster) Advance(entries uint64) {
	if _, err := c.apply(entries, nil); err != nil {
		c.t.Error(err)
	}
}

func (c *Cluster) apply(step uint64, commands []*pb.Command) ([][]*pb.Result, error) {
	c.applying.Lock()
	defer c.applying.Unlock()
	version := c.Machine.Version()
	for _, cmd := range commands {
		version = max(version, fsm.Needs(cmd))
	}
	data, err := proto.Marshal(&pb.Entry{Version: version, Time: time.Now().UnixMilli(), Commands: commands})
	if err != nil {
		return nil, err
	}
	return c.Machine.Apply([]fsm.LogEntry{{Index: c.Machine.Applied() + step, Term: 1, Data: data}})
}

// Go runs a task until it returns or the test ends. ended reports whether it has returned.
func (c *Cluster) Go(task func(context.Context)) (ended func() bool) {
	done, signal := context.WithCancel(context.Background())
	go func() {
		defer signal()
		task(c.t.Context())
	}()
	c.t.Cleanup(func() { <-done.Done() })
	return func() bool { return done.Err() != nil }
}
