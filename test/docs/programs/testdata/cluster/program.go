package cluster_test

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
)

// This example runs a cluster of three nodes, and takes a key through each. In production, each
// node runs on its own machine, with a fixed address and a data directory that lasts.
func Example() {
	dir, err := os.MkdirTemp("", "kgs")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	// All nodes need all addresses before they start, so reserve a free port for each.
	addrs := map[string]string{}
	listeners := map[string]net.Listener{}
	for _, id := range []string{"n1", "n2", "n3"} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			log.Fatal(err)
		}
		addrs[id] = listener.Addr().String()
		listeners[id] = listener
	}

	var nodes []*cluster.Node
	for id, addr := range addrs {
		node, err := cluster.Open(cluster.Config{
			NodeID:         id,
			DataDir:        filepath.Join(dir, id),
			ClusterAddr:    addr,
			InitialCluster: addrs,
			AutoInit:       true, // only for temporary data; otherwise call Node.Init once, at an admin's command
			Logger:         hclog.New(&hclog.LoggerOptions{Name: id, Level: hclog.Error}),
			// A node that cannot go on calls Fatal. The process should then exit.
			Fatal: func(err error) { log.Fatalf("node %s: %v", id, err) },
			// With a fixed ClusterAddr, leave Network out.
			Network: reservedPort{listener: listeners[id]},
		})
		if err != nil {
			log.Fatal(err)
		}
		defer node.Close()
		nodes = append(nodes, node)
	}

	// Any node accepts the request. The first one waits until the nodes have elected a leader.
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	var taken []string
	for _, node := range nodes {
		keys, err := node.TakeKeys(ctx, cluster.TakeRequest{Count: 1})
		if err != nil {
			log.Fatal(err)
		}

		// Keys look random, such as "x7Kp2Q".
		key := string(keys.Bytes)
		fmt.Printf("a key of %d characters, seen before: %t\n", len(key), slices.Contains(taken, key))
		taken = append(taken, key)
	}

	// Output:
	// a key of 6 characters, seen before: false
	// a key of 6 characters, seen before: false
	// a key of 6 characters, seen before: false
}

// reservedPort is the real network, except that the node gets a port that is already open.
type reservedPort struct {
	cluster.TCP
	listener net.Listener
}

func (p reservedPort) Listen(string) (net.Listener, error) { return p.listener, nil }
