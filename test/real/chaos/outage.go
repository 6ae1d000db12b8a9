package chaos

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// After kill -9, a node's state on disk is that of its last flush. It may lack recent changes, such as
// replaced disks and revoked tokens.

const (
	oracleMembers = "P1 only members with their data vote"
	oracleTokens  = "a revoked token changes nothing"
)

// restartInOrder restarts a node gracefully, so that it flushes its state.
func (r *run) restartInOrder(n *proc.Node) {
	n.Stop()
	n.Start()
	n.WaitReady(busy * caughtUpWithin)
}

// killAllNow kills all nodes at once.
func (r *run) killAllNow() {
	r.deaths++
	r.burst()
	for _, n := range r.cluster.Nodes {
		n.Kill()
	}
}

// outage kills all nodes. A majority that returns must accept writes without the others.
func outage(r *run) []*proc.Node {
	r.killAllNow()
	away, back := r.split((len(r.cluster.Nodes) - 1) / 2)
	startAll(back)
	r.write(back, oracleHeal)
	startAll(away)
	return nil
}

func startAll(nodes []*proc.Node) {
	for _, n := range nodes {
		n.Start()
	}
}

// outageAfterReplacement is an outage in which the returning majority includes a node whose disk
// was replaced as documented.
func outageAfterReplacement(r *run) []*proc.Node {
	replaced := pick(r.random, r.cluster.Nodes)
	others := r.others(replaced)
	r.random.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	r.restartInOrder(others[0]) // otherwise, the node may not flush the news of the new disk in time
	r.replaceDisk(replaced)
	r.heal() // all nodes know that the replaced one is a voter
	r.killAllNow()
	majority := len(r.cluster.Nodes) / 2
	startAll(others[:majority])
	replaced.Start()
	r.write(append(others[:majority:majority], replaced), oracleHeal)
	startAll(others[majority:])
	return nil
}

// replaceDisk removes a node, empties its directory and lets it join again.
func (r *run) replaceDisk(n *proc.Node) {
	if n == r.leader() {
		r.deaths++
		r.graceful++
	}
	if err := r.remove(n); err != nil {
		r.breakOff(oracleReply, "removal of %s: %v", n.ID, err)
	}
	n.Stop()
	if err := os.RemoveAll(n.Dir); err != nil {
		r.tb.Fatal(err)
	}
	var members []string
	for _, other := range r.others(n) {
		members = append(members, other.Addr)
	}
	n.Args = append([]string{"--join", strings.Join(members, ",")}, n.Args[2:]...) // replaces --initial-cluster or an older --join
	n.Start()
	n.WaitReady(busy * caughtUpWithin)
	r.awaitVoter(n)
}

// emptied kills all nodes and empties the directory of one. Together with less than a majority of the
// others, this node must not elect a leader. When all others are back it is refused. With its own
// directory it is a member again.
func emptied(r *run) []*proc.Node {
	r.killAllNow()
	victims, others := r.split(1)
	victim := victims[0]
	own := victim.Dir + ".own"
	if err := os.Rename(victim.Dir, own); err != nil {
		r.tb.Fatal(err)
	}
	few := len(r.cluster.Nodes) / 2
	startAll(others[:few])
	victim.Start()
	r.checked(oracleMembers, 1)
	for until := time.Now().Add(leaderWithin); time.Now().Before(until); r.pause(10 * time.Millisecond) {
		if leader := r.findLeader(); leader != nil {
			r.breakOff(oracleMembers, "%s leads, but only %d of %d nodes have their data, and %s had an empty directory", leader.ID, few, len(r.cluster.Nodes), victim.ID)
		}
	}
	startAll(others[few:])
	r.write(others, oracleHeal)
	if victim.Running() {
		victim.Kill()
	} else if !strings.Contains(victim.Output.String(), "with another data directory") {
		r.violatef(oracleEnds, "%s, with an empty directory, does not report why it ended:\n%s", victim.ID, victim.Output)
	}
	if err := errors.Join(os.RemoveAll(victim.Dir), os.Rename(own, victim.Dir)); err != nil {
		r.tb.Fatal(err)
	}
	victim.Start()
	return nil
}

// revoked revokes a token through a node and kills the node. As soon as it answers again, the token is used
// there to create another one, which must fail.
func revoked(r *run) []*proc.Node {
	n := pick(r.random, r.cluster.Nodes)
	r.load.detach(n)
	api := r.api()
	defer api.Close()
	ctx, cancel := context.WithTimeout(context.Background(), busy*caughtUpWithin)
	defer cancel()
	var tokens []client.Token
	for range 2 { // two, because the last admin token cannot be revoked
		made, err := api.CreateToken(ctx, client.NewToken{Role: "admin"})
		if err != nil {
			r.breakOff(oracleReply, "create a token: %v", err)
		}
		tokens = append(tokens, made)
	}
	r.countDeath([]*proc.Node{n})
	r.restartInOrder(n) // flushes the tokens to disk
	here := connect(n.URL)
	defer here.Close()
	if err := here.RevokeToken(ctx, tokens[1].ID); err != nil {
		r.breakOff(oracleReply, "revoke a token: %v", err)
	}
	r.countDeath([]*proc.Node{n})
	n.Kill()
	plain := n.Args
	n.Args = append(slices.Clone(plain), "--auth", "on")
	n.Start()
	r.within(caughtUpWithin, n.ID+" to refuse a revoked token", func() (bool, string) {
		a, err := plainRequest(ctx, "POST", n.URL+"/v1/tokens", `{"role":"admin"}`, "Content-Type", "application/json", "X-Api-Key", tokens[1].Text)
		if err == nil {
			r.breakOff(oracleTokens, "%s accepted a revoked token and created another one: %s", n.ID, a.body)
		}
		return client.HasCode(err, "unauthorized"), err.Error()
	})
	r.checked(oracleTokens, 1)
	if r.findLeader() == nil { // n may lead, but it shows no metrics without a token
		r.deaths++
	}
	n.Kill()
	n.Args = plain
	n.Start()
	r.load.attach(n)
	return nil
}
