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

// checkPorts returns an error if a voter cannot open new connections to another one. Spare voters do
// not help, because a rolling update restarts that voter too.
func checkPorts(answers []readiness, voters []string) error {
	ofVoters, _ := closedPorts(answers, voters)
	if len(ofVoters) == 0 {
		return nil
	}
	return fmt.Errorf("a restarted node may not return, because new connections to the cluster port fail (%s): %s",
		strings.Join(ofVoters, ", "), adviceClosedPort)
}

// remarkOnPorts returns what checkPorts leaves out, or "". At worst such a port keeps a read replica
// away, and the check passes without replicas too.
func remarkOnPorts(answers []readiness, voters []string) string {
	_, ofReplicas := closedPorts(answers, voters)
	if len(ofReplicas) == 0 {
		return ""
	}
	return fmt.Sprintf("a read replica may not return, because new connections to the cluster port fail (%s): %s",
		strings.Join(ofReplicas, ", "), adviceClosedPort)
}

const adviceClosedPort = "open it in the firewalls; 'kgs status' has the details"

// closedPorts returns the ports that the nodes find closed, as in "9080 of n2": those between two
// voters, and those with a read replica at either end.
func closedPorts(answers []readiness, voters []string) (ofVoters, ofReplicas []string) {
	for _, a := range answers {
		for _, entry := range a.closedPorts {
			id, port, _ := strings.Cut(entry, "=")
			name := display.Printable(port + " of " + id)
			if slices.Contains(voters, a.node) && slices.Contains(voters, id) {
				ofVoters = append(ofVoters, name)
			} else {
				ofReplicas = append(ofReplicas, name)
			}
		}
	}

	slices.Sort(ofVoters)
	slices.Sort(ofReplicas)
	return slices.Compact(ofVoters), slices.Compact(ofReplicas)
}

// nameWithPort returns the name of a warning. If that is about a closed port, it adds the address.
func nameWithPort(w client.Warning, nodes []client.Node) string {
	at := slices.IndexFunc(nodes, func(n client.Node) bool { return n.ID == w.Node })
	if w.Name != closedPortWarning || at < 0 {
		return w.Name
	}
	return w.Name + " at " + nodes[at].Cluster
}
