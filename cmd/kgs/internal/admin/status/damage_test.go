package status

import (
	"fmt"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestP13_TheToleranceDoesNotCountOnADamagedVoter(t *testing.T) {
	for _, tt := range []struct {
		voters  int
		damaged string
		want    string
	}{
		{3, "n2", "a damaged file may stop n2, so no other node can be lost"},
		{5, "n2", "can lose 1 more node; a damaged file may stop n2"},
		{3, "replica", "can lose 1 more node"},
		{1, "n1", "no node can be lost: there is only one voter; add nodes to have 3 or 5"},
	} {
		nodes := []client.Node{{ID: "replica", Role: "nonvoter", Healthy: true}}
		for i := range tt.voters {
			nodes = append(nodes, client.Node{ID: fmt.Sprint("n", i+1), Role: "follower", Healthy: true})
		}

		status := client.ClusterStatus{Leader: "n1", Warnings: []client.Warning{{Name: damageWarning, Node: tt.damaged}}}
		check.Equal(t, toleranceCell(status, nodes).Text, tt.want)
	}
}
