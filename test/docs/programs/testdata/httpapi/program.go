package httpapi_test

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// This example runs a cluster of one node inside the program, and creates a link through its API.
// The example of package cluster runs three nodes, and takes keys without HTTP.
func Example_embeddedNode() {
	dir, err := os.MkdirTemp("", "kgs")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	node, err := cluster.Open(cluster.Config{
		NodeID:  "n1",
		DataDir: dir,
		// A single node can listen on any port. With more nodes, use the address from InitialCluster.
		ClusterAddr:    "127.0.0.1:0",
		InitialCluster: map[string]string{"n1": "127.0.0.1:0"},
		AutoInit:       true, // only for temporary data; otherwise call Node.Init once, at an admin's command
		Reserved:       httpapi.Reserved,
		Logger:         hclog.New(&hclog.LoggerOptions{Level: hclog.Error}),
		Fatal:          func(err error) { log.Fatal(err) },
	})
	if err != nil {
		log.Fatal(err)
	}
	defer node.Close()

	// Local makes every caller on this machine an admin. Without it, callers need a token, and the node writes the
	// first one to admin.token in its data directory.
	server, err := httpapi.New(httpapi.Config{Service: node, BaseURL: "https://s.example", Local: true})
	if err != nil {
		log.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := server.Serve(ctx, listener); err != nil {
			log.Print(err)
		}
	})
	defer serving.Wait() // running requests need the node
	defer stop()

	c, err := client.New(client.Config{Addrs: []string{listener.Addr().String()}, Timeout: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	link, err := c.CreateLink(ctx, client.NewLink{URL: "https://go.dev/doc/", Alias: "go-doc"}) // waits for the election
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(link.ShortURL)
	// Output: https://s.example/go-doc
}
