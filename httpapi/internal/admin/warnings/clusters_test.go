package warnings

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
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

func TestASurvivorBesideAnotherSideIsNotToldToAddItsOldNodes(t *testing.T) {
	survivor := cluster.NodeStatus{ID: "n3", ExpectsVoters: true, OtherSide: "n1 at h:1"}

	var l List
	l.checkVoters(Facts{Status: cluster.Status{Leader: "n3", Nodes: []cluster.NodeStatus{survivor}}})
	check.Contains(t, l.For(admin)[0].Message, "start no node until you have chosen a side")
}

func TestTwoVotersAreToldHowAReplicaGetsAVote(t *testing.T) {
	w := newWorld()
	w.n3.Role = cluster.RoleNonvoter
	check.Contains(t, Find(w.Facts).For(admin)[0].Message, "'kgs help cluster replace'")
}

func TestNoLeaderNamesTheCureForAMove(t *testing.T) {
	w := newWorld()
	w.Status.Leader = ""
	silence(w.n2)
	silence(w.n3)
	check.Contains(t, Find(w.Facts).For(admin)[0].Message, "new cluster addresses in --join")
}
