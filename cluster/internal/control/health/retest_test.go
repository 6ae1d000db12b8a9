package health

import (
	"testing"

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
