package warnings

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

// watchCommand shows the progress of a repair that no command of kgs can make.
const watchCommand = "kgs status --watch"

var adviceWatch = run("watch the result", watchCommand)

// checkMembers warns about the leader, unhealthy nodes, closed ports, a split brain and mixed versions.
func (l *List) checkMembers(f Facts) {
	l.checkLeader(f.Self, f.Status)
	for _, n := range f.Status.Nodes {
		l.checkHealth(n, f.Status)
		l.checkPort(n)
	}
	l.checkOtherSides(f.Status.Nodes)
	l.checkVersions(f.Status.Nodes)
}

// adviceOtherSide replaces the usual advice to start the missing nodes. A recovery has left those nodes
// behind, and if they form a majority, they can stop the recovered cluster.
var adviceOtherSide = say("a recovery has split the cluster, so start no node until you have chosen a side")

// checkLeader says what still works without a leader, and how to get one. A recovery comes last,
// because a node cannot tell whether the others are lost or work without it.
func (l *List) checkLeader(self string, status cluster.Status) {
	if !staysLeaderless(status) {
		return
	}

	const headline = "no leader is known, so writes wait, but most links still redirect"
	w := client.Warning{Name: noLeader, RequestsFail: true}

	switch missing := missingMajority(status); {
	case isLeaderlessSide(status):
		w.Parts = explain(headline, adviceOtherSide, adviceWatch)
	case len(missing) > 0:
		w.Parts = explain(headline,
			run("this is only the view of "+self+", which may be cut off, "+
				"so check the missing nodes ("+strings.Join(missing, ", ")+"), and start or reconnect them", statusCommand(status, missing)),
			say("if all nodes have moved, restart one with the new cluster addresses in --join"),
			run("only if their machines are lost for good, read how to recover", "kgs help cluster recover"))
	default:
		w.Parts = explain("no leader is known, so writes wait", say("a majority of the voters must run and reach one another"), adviceWatch)
	}
	l.add(inStatus, w)
}

// statusCommand returns the command that asks these nodes for their status.
func statusCommand(status cluster.Status, ids []string) string {
	addrs := addrList(status.Nodes, func(n cluster.NodeStatus) bool { return slices.Contains(ids, n.ID) })
	if addrs == "" {
		return watchCommand
	}
	return shelltext.Join("kgs", "status", "--addr", addrs)
}

// addrFlag returns " --addr" with the addresses of the chosen nodes, or "" if none has an address.
func addrFlag(nodes []cluster.NodeStatus, isChosen func(cluster.NodeStatus) bool) string {
	addrs := addrList(nodes, isChosen)
	if addrs == "" {
		return ""
	}
	return " --addr " + shelltext.Word(addrs)
}

func addrList(nodes []cluster.NodeStatus, isChosen func(cluster.NodeStatus) bool) string {
	var addrs []string
	for _, n := range nodes {
		if n.HTTP != "" && isChosen(n) {
			addrs = append(addrs, n.HTTP)
		}
	}

	slices.Sort(addrs)
	return strings.Join(addrs, ",")
}

// staysLeaderless reports whether there is no leader. It ignores a short election, in which a
// majority answers and the nodes stay healthy.
func staysLeaderless(status cluster.Status) bool {
	if status.Leader != "" {
		return false
	}

	isHealthy := func(n cluster.NodeStatus) bool { return n.Healthy || n.OnlyDamaged }
	return len(missingMajority(status)) > 0 || !slices.ContainsFunc(status.Nodes, isHealthy)
}

// missingMajority returns the sorted ids of the silent voters, or nil if the others are a majority.
func missingMajority(status cluster.Status) []string {
	var silent []string
	answering := 0
	for _, n := range status.Nodes {
		switch {
		case n.Role == cluster.RoleNonvoter:
		case n.Silent:
			silent = append(silent, n.ID)
		default:
			answering++
		}
	}

	if answering > len(silent) {
		return nil
	}
	slices.Sort(silent)
	return silent
}

// checkHealth adds at most one warning about a node. Its Problem has the details.
func (l *List) checkHealth(n cluster.NodeStatus, status cluster.Status) {
	w := client.Warning{Node: n.ID}

	switch {
	case n.Healthy:
		return
	case n.Diverged:
		w.Name = diverged
		w.Parts = explain(n.ID+" has stopped because its state differs from the leader's",
			run("copy its directory and log, then let it rejoin", "kgs help cluster rejoin"))
	case n.Silent && isLeaderlessSide(status):
		w.Name = nodeDown
		w.Parts = explain(n.ID+" does not answer",
			run("choose a side before you start it, because a majority here can stop the other side", "kgs help cluster rejoin"))
	case n.Silent:
		w.Name = nodeDown
		w.Parts = explain(n.ID+" does not answer",
			run("read the end of its log on its machine or in its container, and start it", "journalctl -u kgs -n 20"),
			say("if it runs, open the way to "+n.Cluster))
		if !staysLeaderless(status) { // only a leader can replace a node
			w.Parts.Advice = append(w.Parts.Advice, run("if its data is gone, read how to replace it", "kgs help cluster replace"))
		}
	case n.Report != nil && n.Report.DiskFull:
		return // checkDisks names the cause
	case n.OnlyDamaged:
		return // checkDamage names the cause
	case n.ClosedPort != "" && n.Problem == n.ClosedPort:
		return // checkPort names the cause
	default:
		w.Name = nodeNotReady
		w.Parts = explain(n.ID+" runs, but is not healthy", adviceOnHealth(n))
		w.Parts.Cause = n.Problem
	}
	l.add(inStatus, w)
}

func adviceOnHealth(n cluster.NodeStatus) client.Advice {
	if n.HTTP == "" {
		return adviceWatch
	}
	return run("see which of its checks fail", shelltext.Join("kgs", "health", "--addr", n.HTTP))
}

// checkPort warns if other members reach the node only over old connections.
func (l *List) checkPort(n cluster.NodeStatus) {
	if n.ClosedPort == "" {
		return
	}

	l.add(inStatus, client.Warning{
		Name: peerCallsFail,
		Node: n.ID,
		Parts: explain(n.ID+" answers, but "+n.ClosedPort,
			say("open that port in the firewalls, or repair DNS if a lookup fails"),
			say("until then, restart no node, and do not transfer leadership"),
			adviceWatch),
	})
}

// isLeaderlessSide reports whether the nodes are one side of a split brain, and have no leader.
func isLeaderlessSide(status cluster.Status) bool {
	return status.Leader == "" && slices.ContainsFunc(status.Nodes, hasMetOtherSide)
}

func hasMetOtherSide(n cluster.NodeStatus) bool { return n.OtherSide != "" }

// checkOtherSides adds a warning for each node of another side that the members have met.
func (l *List) checkOtherSides(nodes []cluster.NodeStatus) {
	met := map[string]bool{}
	for _, n := range nodes {
		if n.OtherSide != "" {
			met[n.OtherSide] = true
		}
	}

	for _, other := range slices.Sorted(maps.Keys(met)) {
		l.add(inStatus, client.Warning{
			Name: otherSide,
			Parts: explain("another side of this cluster runs on "+other+" since a recovery",
				run("stop one side, and let its nodes rejoin", "kgs help cluster rejoin")),
		})
	}
}

// checkVersions also compares command sets, because all builds from source may be called "dev".
func (l *List) checkVersions(nodes []cluster.NodeStatus) {
	idsByBuild := map[string][]string{}
	for _, n := range nodes {
		if !n.Silent {
			build := fmt.Sprintf("%s with command set %d", n.Version, n.Commands)
			idsByBuild[build] = append(idsByBuild[build], n.ID)
		}
	}
	if len(idsByBuild) < 2 {
		return
	}

	var groups []string
	for build, ids := range idsByBuild {
		slices.Sort(ids)
		groups = append(groups, strings.Join(ids, ", ")+": "+build)
	}
	slices.Sort(groups)

	l.add(inStatus, client.Warning{
		Name: mixedVersions,
		Parts: explain("the nodes run different versions ("+strings.Join(groups, "; ")+")",
			say("finish the upgrade, one node at a time"), adviceWatch),
	})
}
