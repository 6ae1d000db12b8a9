package warnings

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
)

func TestClusters(t *testing.T) {
	checkCases(t, []findCase{
		{"another cluster", func(w *world) { w.n2.OtherClusters = "n4 of cluster c2 at n4:9080" }, "KgsOtherCluster n2"},
		{"three voters", func(w *world) { w.n1.ExpectsVoters = true }, ""},
		{"two voters", func(w *world) { w.Status.Nodes = w.Status.Nodes[:2] }, "KgsTooFewVoters"},
		{"two voters and a replica", func(w *world) { w.n3.Role = cluster.RoleNonvoter }, "KgsTooFewVoters"},
		{"a deliberate single node", func(w *world) { w.Status.Nodes = w.Status.Nodes[:1] }, ""},
		{"a survivor", func(w *world) {
			w.Status.Nodes = w.Status.Nodes[:1]
			w.n1.ExpectsVoters = true
		}, "KgsTooFewVoters"},
		{"replicas name their only voter", func(w *world) {
			for _, n := range []*cluster.NodeStatus{w.n1, w.n3} {
				n.Role = cluster.RoleNonvoter
				n.ExpectsVoters = true
			}
		}, ""},
	})
}
