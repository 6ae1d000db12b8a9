package members

import (
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/checklist"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/admin/warnings"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestANodeThatIsBackNeedsNoStep(t *testing.T) {
	status := cluster.Status{
		Leader:   "n3",
		Nodes:    []cluster.NodeStatus{{ID: "n1", Cluster: "h1:9080"}, {ID: "n3", Cluster: "h3:9080"}},
		Disaster: &pb.Disaster{LostNodes: []string{"n1", "n2"}},
	}

	left, _ := checklist.Steps(checklistFacts(status, nil, nil))
	check.Contains(t, left[0].Text, "Let n2 rejoin")
	check.Contains(t, left[1].Text, "--join h3:9080")
}

// The steps name all key spaces and webhooks.
func TestALimitedTokenSeesNoSteps(t *testing.T) {
	seen := &observation{steps: make([]client.Step, 1), stepsDone: make([]client.Step, 1)}
	count := func(viewer warnings.Viewer) int {
		status := seen.statusFor(viewer)
		return len(status.Steps) + len(status.StepsDone)
	}

	check.Equal(t, count(warnings.Viewer{}), 2)
	check.Equal(t, count(warnings.Viewer{Bearer: fsm.Bearer{Domain: "example.com"}}), 0)
}
