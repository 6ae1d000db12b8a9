package seeds

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

var self = mux.Identity{ClusterID: "ours", NodeID: "n1", Process: 1}

// world is the network around n1, whose cluster also has the voter n2 and the read replica r1.
type world struct {
	mu    sync.Mutex
	nodes map[string]mux.Identity // by address
	asked int
	log   bytes.Buffer
}

func (w *world) Hello() mux.Identity { return self }

func (w *world) Node(id string) (*pb.Node, error) { return &pb.Node{NonVoter: id == "r1"}, nil }

func (w *world) Servers(peers.Filter) ([]raft.Server, error) {
	return []raft.Server{{ID: "n1", Address: "n1:1"}, {ID: "n2", Address: "n2:1"}, {ID: "r1", Address: "r1:1"}}, nil
}

func (w *world) Identify(addr string) (mux.Identity, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.asked++

	if addr == "old:1" {
		return mux.Identity{}, &mux.RefusedError{Alien: true}
	}
	if addr == "tls:1" {
		return mux.Identity{}, mux.ErrOtherTLS
	}
	if node, ok := w.nodes[addr]; ok {
		return node, nil
	}
	return mux.Identity{}, errors.New("connection refused")
}

// start returns a Watcher that has asked each seed once.
func start(t *testing.T, cfg Config) (*Watcher, *world) {
	w := &world{nodes: map[string]mux.Identity{
		"n1.example:1": self,
		"n2.example:1": {ClusterID: "ours", NodeID: "n2"},
		"r1.example:1": {ClusterID: "ours", NodeID: "r1"},
		"empty:1":      {NodeID: "n3"},
		"other:1":      {ClusterID: "theirs", NodeID: "n1"},
		"clone:1":      {ClusterID: "ours", NodeID: "n1", Process: 2},
	}}

	cfg.Port = w
	cfg.Peers = w
	cfg.Machine = w
	cfg.Lifecycle = w
	cfg.Log = hclog.New(&hclog.LoggerOptions{Output: &w.log})

	watcher := New("n1", "n1:1", cfg)
	watcher.Start(t.Context())
	t.Cleanup(watcher.Wait)
	synctest.Wait()
	return watcher, w
}

func TestFindings(t *testing.T) {
	for _, tt := range []struct {
		name, join    string
		others        string
		expectsVoters bool
	}{
		{"itself", "n1:1", "", false},
		{"itself by another name", "n1.example:1", "", false},
		{"a replica", "r1:1 r1.example:1", "", false},
		{"a voter", "n2:1", "", true},
		{"a voter by another name", "n2.example:1", "", true},
		{"a stale address", "gone:1", "", true},
		{"a node that has yet to join", "empty:1", "", true},
		{"another cluster with the same node id", "other:1", "n1 of cluster theirs at other:1", true},
		{"another cluster that only refuses", "old:1", "a node of an early release at old:1", true},
		{"a clone", "clone:1", "a second n1 at clone:1", true},
		{"several", "other:1 gone:1 tls:1", "a node with other TLS settings at tls:1, n1 of cluster theirs at other:1", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				watcher, _ := start(t, Config{Join: strings.Fields(tt.join)})
				check.Equal(t, watcher.OtherClusters(), tt.others)
				check.Equal(t, watcher.ExpectsVoters(), tt.expectsVoters)
			})
		})
	}
}

func TestMembersAreNotAsked(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		_, w := start(t, Config{Initial: map[string]string{"n1": "n1:1", "n2": "n2:1"}})
		time.Sleep(time.Minute)
		check.Equal(t, w.asked, 0)
	})
}

func TestFindingGoesWithItsCause(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		watcher, w := start(t, Config{Initial: map[string]string{"n1": "n1:1", "n3": "other:1"}})
		time.Sleep(90 * time.Second)
		synctest.Wait()
		check.Equal(t, strings.Count(w.log.String(), "n1 of cluster theirs"), 2)

		w.mu.Lock()
		delete(w.nodes, "other:1")
		w.mu.Unlock()

		time.Sleep(2 * interval)
		check.Equal(t, watcher.OtherClusters(), "")
	})
}

// A single node has moved, and its settings still name its old address.
func TestAGuestAtAnOldAddressLeavesNoTrace(t *testing.T) {
	for _, guest := range []mux.Identity{
		{ClusterID: "theirs", NodeID: "n2"},
		{ClusterID: "ours", NodeID: "n1", Process: 2},
		{ClusterID: "ours", NodeID: "n3"},
	} {
		check.Bubble(t, func(t *testing.T) {
			watcher, w := start(t, Config{Initial: map[string]string{"n1": "before:1"}})

			w.mu.Lock()
			w.nodes["before:1"] = guest
			w.mu.Unlock()
			time.Sleep(2 * interval)
			check.Equal(t, watcher.OtherClusters() != "" || watcher.ExpectsVoters(), true)

			w.mu.Lock()
			delete(w.nodes, "before:1")
			w.mu.Unlock()
			time.Sleep(2 * interval)
			check.Equal(t, watcher.OtherClusters(), "")
			check.Equal(t, watcher.ExpectsVoters(), false)
		})
	}
}

func TestEachAddressOfANameIsAsked(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		lookup := func(context.Context, string) ([]string, error) { return []string{"n1.example", "gone", "other"}, nil }
		watcher, _ := start(t, Config{Join: []string{"all:1"}, Lookup: lookup})
		check.Equal(t, watcher.OtherClusters(), "n1 of cluster theirs at other:1")
	})
}
