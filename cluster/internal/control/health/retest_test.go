package health

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestWhoNeedsAnEntry(t *testing.T) {
	const last = 10
	for name, c := range map[string]struct {
		status *clusterpb.StatusResponse
		want   bool
	}{
		"a failed write":      {&clusterpb.StatusResponse{LastLog: last, Fault: "a write failed"}, true},
		"raft is retrying":    {&clusterpb.StatusResponse{LastLog: last - 1, Fault: "a write failed"}, false},
		"a full disk":         {&clusterpb.StatusResponse{LastLog: last, Fault: "disk full", DiskFull: "n2"}, false},
		"a node that stops":   {&clusterpb.StatusResponse{LastLog: last, Fault: "it is being stopped", Stopping: true}, false},
		"a healthy node":      {&clusterpb.StatusResponse{LastLog: last}, false},
		"a node that is down": {nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			check.Equal(t, needsEntry(peers.Member{Status: c.status}, last), c.want)
		})
	}
}

func TestALastingFaultCausesFewBarriers(t *testing.T) {
	const last = 10
	member := func(id raft.ServerID, fault string) peers.Member {
		return peers.Member{Server: raft.Server{ID: id}, Status: &clusterpb.StatusResponse{LastLog: last, Fault: fault}}
	}
	waiting := waitingPolls{}
	poll := func(members ...peers.Member) bool { return waiting.isRetestDue(members, last) }

	var due []int
	for n := 1; n <= 100; n++ {
		if poll(member("n2", "wrong clock"), member("n3", "")) {
			due = append(due, n)
		}
	}
	check.DeepEqual(t, due, []int{1, 2, 4, 8, 16, 32, 64})

	// A new fault is retested at once: of another member, or of n2 after it was healthy.
	check.Equal(t, poll(member("n2", "wrong clock"), member("n3", "a write failed")), true)
	check.Equal(t, poll(member("n2", ""), member("n3", "")), false)
	check.Equal(t, poll(member("n2", "a write failed"), member("n3", "")), true)
}
