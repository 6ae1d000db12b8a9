package chaos

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/test/support/oracle"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// longestDown is the maximum time for which a killed node stays down.
const longestDown = 1500 * time.Millisecond

// killLeader kills the leader. Clients of the other nodes see no error. The time until the first successful
// write is the cost of a leader's death.
func killLeader(r *run) []*proc.Node {
	leader := r.leader()
	others := r.others(leader)
	r.burst()
	killed := time.Now()
	r.deaths++
	leader.Kill()
	r.write(others, oracleDeath)
	took := time.Since(killed)
	r.logf("recovered after %s", took.Round(time.Millisecond))
	r.recoveries = append(r.recoveries, milliseconds(took))
	r.pause(longestDown - time.Since(killed))
	leader.Start()
	return others
}

func killFollower(r *run) []*proc.Node {
	victim := r.follower()
	victim.Kill()
	r.pause(longestDown)
	victim.Start()
	return r.others(victim)
}

// killMajority leaves too few nodes for writes. The remaining ones still redirect.
func killMajority(r *run) []*proc.Node {
	known := r.replicated()
	victims, left := r.split(len(r.cluster.Nodes)/2 + 1)
	r.countDeath(victims)
	r.burst()
	for _, n := range victims {
		n.Kill()
	}
	until := time.Now().Add(r.between(0, longestDown))
	for _, l := range known {
		for _, n := range left {
			r.followWithoutLeader(n, l)
		}
		if time.Now().After(until) {
			break
		}
	}
	r.pause(time.Until(until))
	for _, n := range victims {
		n.Start()
	}
	return nil
}

// countDeath counts a leader's death if the leader is one of the victims.
func (r *run) countDeath(victims []*proc.Node) {
	if slices.Contains(victims, r.leader()) {
		r.deaths++
	}
}

const oracleRedirects = "P9 redirects without a majority"

// replicated returns some links that every node has. A follower learns of a link after its client does.
func (r *run) replicated() []*link {
	r.tb.Helper()
	known := r.load.links.certain(100)
	r.write(r.cluster.Nodes, oracleHeal)
	r.awaitApplied()
	return known
}

// followWithoutLeader requests a link that existed before the fault, unless its client has deleted it since:
// a node needs the leader to answer that a link is gone.
func (r *run) followWithoutLeader(n *proc.Node, l *link) {
	if l.doubtful.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	began := time.Now()
	a, err := plainRequest(ctx, http.MethodGet, n.URL+"/"+l.key, "")
	r.history.record(oracle.Op{Kind: oracle.Redirect, Key: l.key, Node: n.ID, GotURL: redirected(a.header)}, began, err)
	if err != nil && l.doubtful.Load() { // it was deleted during the request
		return
	}
	r.checked(oracleRedirects, 1)
	if err != nil {
		r.violatef(oracleRedirects, "GET /%s through %s: status %d, %v", l.key, n.ID, a.status, err)
	}
}

func killAll(r *run) []*proc.Node {
	r.deaths++
	r.burst()
	for _, n := range r.cluster.Nodes {
		n.Kill()
	}
	for _, n := range r.cluster.Nodes {
		n.Start()
	}
	return nil
}
