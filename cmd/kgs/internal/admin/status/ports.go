package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

const closedPortWarning = "KgsPeerCallsFail"

// HasClosedPort reports whether a member answers, but new connections to it fail.
func HasClosedPort(status client.ClusterStatus, id string) bool {
	return slices.ContainsFunc(status.Warnings, func(w client.Warning) bool {
		return w.Name == closedPortWarning && w.Node == id
	})
}

// checkPorts returns an error if a node cannot open new connections to a member. Spare voters do not
// help, because a rolling update restarts that member too.
func checkPorts(answers []readiness) error {
	var closed []string
	for _, a := range answers {
		for _, entry := range a.closedPorts {
			id, port, _ := strings.Cut(entry, "=")
			closed = append(closed, display.Printable(port+" of "+id))
		}
	}
	if len(closed) == 0 {
		return nil
	}

	slices.Sort(closed)
	return fmt.Errorf("a restarted node may not return, because new connections to the cluster port fail (%s): open it in the firewalls; 'kgs status' has the details",
		strings.Join(slices.Compact(closed), ", "))
}

// nameWithPort returns the name of a warning. If that is about a closed port, it adds the address.
func nameWithPort(w client.Warning, nodes []client.Node) string {
	at := slices.IndexFunc(nodes, func(n client.Node) bool { return n.ID == w.Node })
	if w.Name != closedPortWarning || at < 0 {
		return w.Name
	}
	return w.Name + " at " + nodes[at].Cluster
}
