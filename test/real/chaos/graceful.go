package chaos

import (
	"context"
	"errors"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// transfer transfers leadership either to any node or to a given one. No client sees an
// error, and no key is lost.
func transfer(r *run) []*proc.Node {
	to := ""
	if r.random.IntN(2) == 0 {
		to = r.follower().ID
	}
	r.burst()
	r.transferTo(to)
	return r.cluster.Nodes
}

// transferTo transfers leadership to a node, or to any node if to is "".
func (r *run) transferTo(to string) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), 2*callTimeout)
	defer cancel()
	api := r.api()
	defer api.Close()
	_, err := api.Transfer(ctx, to)
	var answer *client.Error
	switch {
	case errors.As(err, &answer) && answer.Code == "refused": // raft gave up on the transfer: the leader stays in place
		r.logf("transfer refused: %v", err)
	case inTrouble(err) && r.hasStalled(began):
		r.logf("transfer failed in a stall: %v", err)
	case err != nil:
		r.violatef(oracleReply, "transfer: %v", err)
	default:
		r.graceful++
		r.write(r.cluster.Nodes, oracleDeath)
		r.transfers = append(r.transfers, milliseconds(time.Since(began)))
	}
}

// terminate stops a node like an admin does, and starts it again.
func terminate(r *run) []*proc.Node {
	victim := pick(r.random, r.cluster.Nodes)
	r.stop(victim)
	r.pause(r.between(0, longestDown))
	victim.Start()
	return r.others(victim)
}

// rollingRestart restarts one node after the other, as in an upgrade.
func rollingRestart(r *run) []*proc.Node {
	for _, n := range r.cluster.Nodes {
		since := time.Now()
		r.stop(n)
		n.Start()
		r.heal()
		r.checkUndisturbed(since, r.others(n), "restart of "+n.ID)
	}
	return nil
}

// stop ends a node with SIGTERM. If it leads, it transfers its leadership first.
func (r *run) stop(n *proc.Node) {
	if n == r.leader() {
		r.deaths++
		r.graceful++
	}
	r.burst()
	r.end(n)
}

// stopWithin is the maximum duration of a shutdown. Most take little more than a second.
const stopWithin = 5 * time.Second

// end sends SIGTERM and waits until the process has ended.
func (r *run) end(n *proc.Node) {
	began := time.Now()
	if code := n.Stop(); code != 0 {
		r.violatef(oracleEnds, "%s ended with exit code %d after SIGTERM:\n%s", n.ID, code, n.Output)
	}
	r.load.noteShutdown(shutdown{n.URL, began, time.Now()})
	r.healed("process ended after SIGTERM", began)
	if took := time.Since(began); took > stopWithin && !r.hasStalled(began) {
		r.violatef(oracleEnds, "%s ended %s after SIGTERM, want at most %s", n.ID, took, stopWithin)
	}
}

// oracleEnds checks that processes end when they are told to, and only then.
const oracleEnds = "processes end as told"
