package cluster

import (
	"cmp"
	"fmt"
	"time"
)

// readyLag is how many log entries a ready node may be behind.
const readyLag = 10_000

// Ready lists what this node needs in order to serve, and what is missing.
func (n *Node) Ready() []Check {
	check := func(name string, ok bool, format string, args ...any) Check {
		return Check{Name: name, OK: ok, Detail: fmt.Sprintf(format, args...)}
	}
	full, _ := n.dir.Disk.Fullness()
	leader := n.leader.Current().ID
	silence := n.reads.Silence()
	_, leading := n.Age()
	lag := int64(n.raft.CommitIndex()) - int64(n.raft.AppliedIndex())
	checks := []Check{
		check("node", n.problem() == "", "%s", n.problem()),
		check("disk", full == "", "full on %s", full),
		n.clockCheck(),
		n.joinedCheck(),
		check("leader", leader != "", "no leader is known"),
		n.caughtUpCheck(lag),
	}
	if leader != "" && !leading && leader != n.cfg.NodeID {
		checks = append(checks, check("leader-contact", silence < n.leaderlessAfter(), "nothing heard for %s", silence.Round(time.Millisecond)))
	}
	if leader == n.cfg.NodeID {
		checks = append(checks, check("leading", leading, "elected, but its state is not complete yet"))
	}
	return checks
}

func (n *Node) joinedCheck() Check {
	c := Check{Name: "cluster", OK: n.machine.ClusterID() != "", Detail: "not formed, or not joined yet"}
	if reason := n.life.Outside(); reason != "" {
		c.Detail = "not joined yet: " + reason
	}
	return c
}

// caughtUpCheck checks that this node has applied everything acknowledged before its start, and lags little
// now.
func (n *Node) caughtUpCheck(lag int64) Check {
	c := Check{Name: "caught-up", OK: lag < readyLag, Detail: fmt.Sprintf("%d log entries behind", lag), Starting: !n.progress.EverCaughtUp()}
	if c.OK && !n.progress.CaughtUp() {
		c.OK, c.Detail = false, "still catching up after its start"
	}
	if age, _ := n.Age(); c.OK && age >= n.leaderlessAfter() {
		c.OK, c.Detail = false, fmt.Sprintf("its state may be %s old", age.Round(time.Millisecond))
	}
	return c
}

// problem says why the node cannot continue, or why its log hangs; "" if neither is so.
func (n *Node) problem() string {
	if err := cmp.Or(n.dir.Fault(), n.dir.Stall()); err != nil {
		return err.Error()
	}
	return ""
}

// leaderlessAfter is how long to wait for another leader before this node no longer avoids
// leadership. After that time, either this node is cut off, or the others cannot lead.
func (n *Node) leaderlessAfter() time.Duration { return 3*n.cfg.Heartbeat + time.Second }

// avoidsLeadership reports whether another node should be elected if possible. A node that is not fit
// to lead leaves the election to others for a while.
func (n *Node) avoidsLeadership() bool {
	full, _ := n.dir.Disk.Fullness()
	if full == "" && !n.stopping.Load() && n.dir.Stall() == nil && n.clock.Wrong() == 0 {
		return false
	}
	return n.reads.Silence() < n.leaderlessAfter()
}
