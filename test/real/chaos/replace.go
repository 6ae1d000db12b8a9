package chaos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// replaceAll replaces the nodes by new ones, one after the other.
func replaceAll(r *run) []*proc.Node {
	for _, old := range slices.Clone(r.cluster.Nodes) {
		since := time.Now()
		r.takeIn()
		r.takeOut(old)
		r.heal()
		r.checkUndisturbed(since, r.cluster.Nodes, "replacement of "+old.ID)
	}
	return nil
}

func (r *run) newID() string {
	r.newest++
	return fmt.Sprintf("n%d", r.newest)
}

// remove removes a node from the cluster. If a slow attempt has succeeded, the client's next one finds no node.
//
// While a node stalls, the cluster is right to refuse a removal, so the admin waits for the end of the stall.
func (r *run) remove(n *proc.Node) error {
	api := r.api()
	defer api.Close()

	mayBeRemoved := false
	for start := time.Now(); ; proc.Pause(start) {
		began := time.Now()
		err := api.Remove(context.Background(), n.ID, false)
		mayBeRemoved = mayBeRemoved || errors.Is(err, client.ErrOutcomeUnknown)
		if mayBeRemoved && client.HasCode(err, client.CodeNodeNotFound) {
			return nil
		}
		if err == nil || !r.hasStalled(began) || time.Since(start) > check.Patience {
			return err
		}
	}
}

// awaitVoter waits until the leader has promoted a node that joined. Other nodes may still know it as the
// voter that it was with its previous disk.
func (r *run) awaitVoter(n *proc.Node) {
	proc.Until(r.tb, busy*caughtUpWithin, func() (bool, string) {
		api := connect(r.leader().URL)
		defer api.Close()
		status, err := api.ClusterStatus(context.Background())
		for _, member := range status.Nodes {
			if member.ID == n.ID {
				return err == nil && member.Role != "nonvoter", n.ID + " is a " + member.Role
			}
		}
		return false, fmt.Sprintf("%s is not a member: %v", n.ID, err)
	})
}

// takeIn adds a node with clients.
func (r *run) takeIn() {
	added := r.cluster.Join(r.newID())
	added.WaitReady(busy * caughtUpWithin)
	r.awaitVoter(added)
	r.load.attach(added)
	r.load.route(added.URL)
}

// takeOut stops a node's clients and removes the node. Its process ends on its own; an
// admin need not wait for that.
func (r *run) takeOut(n *proc.Node) {
	if n == r.leader() {
		r.deaths++
		r.graceful++
	}
	r.load.detach(n)
	r.cluster.Forget(n)
	if err := r.remove(n); err != nil {
		r.violatef(oracleReply, "removal of %s: %v", n.ID, err)
	}
	n.Stop()
}
