// Package domains simulates users whose links are in domains of their own. The history and its oracles know only
// the default domain, so each of these users judges its answers itself. They reach the cluster only through Cluster.
//
// A Brand creates, follows and deletes links, and a Receiver checks the events of its webhook. An Editor uses the
// conditions and fields that no other user does. An Archivist puts lost links back.
package domains

import (
	"math/rand/v2"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
)

// patience is the deadline of a request.
const patience = 5 * time.Second

// Cluster is a simulated cluster and its judges. Any goroutine may use it.
type Cluster interface {
	// Nodes returns the nodes that are up.
	Nodes() []*Node
	// AwaitDelivery reports whether the backlogs of all webhooks become empty in time.
	AwaitDelivery(within time.Duration) bool
	// Violate reports a broken promise.
	Violate(oracle, format string, args ...any)
}

// Node is the front end of one process.
type Node struct {
	Name string
	Send func(wire.Request) wire.Answer
}

// anyNode returns a random node, or nil if none is up.
func anyNode(c Cluster, random *rand.Rand) *Node {
	if nodes := c.Nodes(); len(nodes) > 0 {
		return nodes[random.IntN(len(nodes))]
	}
	return nil
}
