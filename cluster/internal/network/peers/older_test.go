package peers

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"

	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// Older builds report no uptime.
func TestABrokenLinkToAnOlderBuildCounts(t *testing.T) {
	members := []Member{
		{Server: raft.Server{ID: "leader"}, Status: &clusterpb.StatusResponse{UptimeMs: 60_000}},
		{Server: raft.Server{ID: "new"}, Status: &clusterpb.StatusResponse{UptimeMs: 60_000, CannotCall: []string{"old"}}},
		{Server: raft.Server{ID: "old"}, Status: &clusterpb.StatusResponse{}},
	}
	if errors.Join(Problems(members, "leader")...) == nil {
		t.Error("all are healthy, although the followers cannot call each other")
	}
}
