package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// statusTable writes the state of the cluster, on one screen.
func statusTable(t *display.Table, status client.ClusterStatus, connection remote.Connection) {
	nodes := byID(status.Nodes)
	t.Line("cluster %s   leader %s   term %d", status.ClusterID, cmp.Or(status.Leader, "none"), status.Term)
	t.Line("")

	head := []string{"NODE", "ROLE", "HTTP", "[CLUSTER]", "HEALTHY", "APPLIED", "LAG", "LAST CONTACT"}
	mixed := mixedVersions(nodes)
	if mixed {
		head = append(head, "VERSION")
	}
	erases := awaitsErasure(status)
	if erases {
		head = append(head, "[ERASED UNTIL]")
	}
	t.Head(head...)

	for _, n := range nodes {
		row := nodeRow(status, n)
		if mixed {
			row = append(row, n.Version)
		}
		if erases {
			row = append(row, erasedUntil(n))
		}
		t.Row(row...)
	}
	t.Line("")

	t.Row(toleranceCell(status, nodes))
	for _, remark := range clusterRemarks(status, nodes) {
		t.Row(display.Cell{Text: connection.Text(remark), Style: display.Warning})
	}
	warningLines(t, status, connection)
	StepLines(t, "\nSteps after lost writes:", allSteps(status), connection)
}

// nodeRow returns the cells of a node, without its version.
func nodeRow(status client.ClusterStatus, n client.Node) []any {
	role := display.Cell{Text: n.Role}
	if n.ID == status.Leader {
		role.Style = display.Bold
	}

	healthy := display.Cell{Text: "no", Style: display.Bad}
	if n.Healthy {
		healthy = display.Cell{Text: "yes", Style: display.Good}
	}

	var applied, lag, contact string
	if hasAnswered(n) {
		applied = fmt.Sprint(n.AppliedIndex)
		if n.ID != status.Leader {
			behind, silence := lagOf(status, n)
			lag = fmt.Sprint(behind)
			contact = silence.String() + " ago"
		}
	}

	return []any{n.ID, role, n.HTTP, n.Cluster, healthy, applied, lag, contact}
}

// lagOf returns how many log entries a follower is behind, and how long ago it heard from a leader.
func lagOf(status client.ClusterStatus, n client.Node) (behind uint64, silence time.Duration) {
	newest := newestApplied(status)
	return newest - min(newest, n.AppliedIndex), time.Duration(n.LastContactMS) * time.Millisecond
}

// toleranceCell says how many nodes can fail, in a style that shows how serious that is.
func toleranceCell(status client.ClusterStatus, nodes []client.Node) display.Cell {
	cell := display.Cell{Text: tolerance(nodes, status.Leader), Style: display.Good}
	switch _, _, spare := splitVoters(nodes); {
	case spare < 0:
		cell.Style = display.Bad
	case spare == 0:
		cell.Style = display.Warning
	}
	return cell
}

// clusterRemarks returns what explains the table of nodes.
func clusterRemarks(status client.ClusterStatus, nodes []client.Node) []string {
	var newestCommands uint32
	for _, n := range nodes {
		newestCommands = max(newestCommands, n.Commands)
	}

	var remarks []string
	if caveat := minorityCaveat(nodes); caveat != "" {
		remarks = append(remarks, caveat)
	}
	for _, n := range nodes {
		remarks = append(remarks, nodeRemarks(status, n, newestCommands)...)
	}

	// If a majority runs, the other remarks say what it lacks.
	_, _, spare := splitVoters(nodes)
	if spare < 0 && status.Leader == "" && !majorityAnswers(nodes) {
		remarks = append(remarks, adviceWithoutMajority(nodes))
	}
	return remarks
}

// adviceWithoutMajority says what to do if most voters are down. In a split brain, starting them
// could stop the side that serves the clients.
func adviceWithoutMajority(nodes []client.Node) string {
	if hasOtherSide(nodes) {
		return remote.AdviceOtherSide
	}
	return remote.AdviceMissingNodes
}

// nodeRemarks returns what needs attention on one node. newestCommands is the newest command set
// that any node supports.
func nodeRemarks(status client.ClusterStatus, n client.Node, newestCommands uint32) (remarks []string) {
	add := func(format string, args ...any) { remarks = append(remarks, fmt.Sprintf(format, args...)) }

	if n.Healthy && n.ID != status.Leader {
		behind, silence := lagOf(status, n)
		if behind > maxLag {
			add("%s lags: %d log entries behind", n.ID, behind)
		}
		if silence > maxSilence {
			add("%s has not heard from a leader for %s", n.ID, silence.Round(time.Second))
		}
	}

	if n.Problem != "" {
		add("%s: %s", n.ID, n.Problem)
	}
	if n.Healthy && n.SlowWriteMS > 0 {
		took := time.Duration(n.SlowWriteMS) * time.Millisecond
		add("%s has a slow disk: its latest write to the log took %s", n.ID, took)
	}
	if n.Healthy && n.Commands < newestCommands {
		add("%s needs an upgrade: it supports command set %d, another node %d; the cluster uses %d",
			n.ID, n.Commands, newestCommands, status.Commands)
	}
	return remarks
}

func byID(nodes []client.Node) []client.Node {
	return slices.SortedFunc(slices.Values(nodes), func(a, b client.Node) int { return strings.Compare(a.ID, b.ID) })
}

// Thresholds for remarks about a node: log entries behind the leader, and time without contact,
// after which any election is over.
const (
	maxLag     = 1000
	maxSilence = 3 * time.Second
)

// mixedVersions reports whether the nodes that report a version run different ones.
func mixedVersions(nodes []client.Node) bool {
	versions := map[string]bool{}
	for _, n := range nodes {
		if n.Version != "" {
			versions[n.Version] = true
		}
	}
	return len(versions) > 1
}

// awaitsErasure reports whether a node still has the text of a link that was deleted or edited over an hour ago.
func awaitsErasure(status client.ClusterStatus) bool {
	return slices.ContainsFunc(status.Nodes, func(n client.Node) bool {
		return !n.ErasedUntil.IsZero() && status.Clock.Nodes.Sub(n.ErasedUntil) > time.Hour
	})
}

func erasedUntil(n client.Node) string {
	switch {
	case n.ErasedUntil.IsZero():
		return ""
	case n.ErasedUntil.Unix() == 0: // the node has just been upgraded
		return "never"
	}
	return display.Time(n.ErasedUntil)
}

// newestApplied returns the leader's applied index, or the highest one without a leader.
func newestApplied(status client.ClusterStatus) uint64 {
	var newest uint64
	for _, n := range status.Nodes {
		if n.ID == status.Leader && n.Healthy {
			return n.AppliedIndex
		}
		newest = max(newest, n.AppliedIndex)
	}
	return newest
}

// Spare returns how many more voters a cluster of these nodes can lose. It is negative if the
// healthy ones are no majority.
func Spare(nodes []client.Node) int {
	_, _, spare := splitVoters(nodes)
	return spare
}

// splitVoters returns the ids of the healthy and the unhealthy voters, and how many more can
// fail before the majority is lost.
func splitVoters(nodes []client.Node) (well, sick []string, spare int) {
	for _, n := range nodes {
		switch {
		case n.Role == "nonvoter":
		case n.Healthy:
			well = append(well, n.ID)
		default:
			sick = append(sick, n.ID)
		}
	}
	return well, sick, len(well) - ((len(well)+len(sick))/2 + 1)
}

// hasAnswered also looks at the version, because a new node has applied nothing yet.
func hasAnswered(n client.Node) bool { return n.Healthy || n.AppliedIndex > 0 || n.Version != "" }

// majorityAnswers reports whether most voters run, healthy or not.
func majorityAnswers(nodes []client.Node) bool {
	voters, answering := 0, 0
	for _, n := range nodes {
		if n.Role == "nonvoter" {
			continue
		}
		voters++
		if hasAnswered(n) {
			answering++
		}
	}
	return answering > voters/2
}

// tolerance describes how many nodes can fail before the majority that writes need is lost.
// Only voters count.
func tolerance(nodes []client.Node, leader string) string {
	well, sick, spare := splitVoters(nodes)
	healthy, voters := len(well), len(well)+len(sick)
	unhealthy := display.Enumerate(sick) + " is unhealthy"
	if len(sick) > 1 {
		unhealthy = display.Enumerate(sick) + " are unhealthy"
	}

	switch {
	case spare < 0 && isLed(nodes, leader): // unhealthy voters may still commit
		return fmt.Sprintf("no node can be lost: %d of %d voters are healthy (%s)", healthy, voters, unhealthy)
	case spare < 0:
		return fmt.Sprintf("no majority: %d of %d voters are healthy, writes wait (%s)", healthy, voters, unhealthy)
	case spare == 0 && len(sick) > 0:
		return fmt.Sprintf("%s cannot be lost: %s, so one more failure stops all writes", display.Enumerate(well), unhealthy)
	case voters == 1:
		return "no node can be lost: there is only one voter; add nodes to have 3 or 5"
	case spare == 0:
		return fmt.Sprintf("no node can be lost: all %d voters are needed; add nodes to have 3 or 5", voters)
	case len(sick) > 0:
		return fmt.Sprintf("can lose %s; %s", display.Plural(spare, "more node"), unhealthy)
	}
	return "can lose " + display.Plural(spare, "more node")
}
