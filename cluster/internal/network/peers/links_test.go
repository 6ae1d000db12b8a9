package peers

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"

	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestTheAdviceForABrokenLinkNamesALoopbackAddress(t *testing.T) {
	voter := func(id, addr string, cannotCall ...string) Member {
		return Member{
			Server: raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(addr)},
			Status: &clusterpb.StatusResponse{CannotCall: cannotCall},
		}
	}

	for _, c := range []struct{ caller, callee, want string }{
		{"10.0.0.2:9080", "127.0.0.1:9083", "n3 advertises the loopback address 127.0.0.1:9083"},
		{"10.0.0.2:9080", "10.0.0.3:9080", "firewalls"},
		{"127.0.0.1:9082", "127.0.0.1:9083", "firewalls"},
	} {
		members := []Member{voter("n1", "10.0.0.1:9080"), voter("n2", c.caller, "n3"), voter("n3", c.callee)}
		check.Contains(t, errors.Join(Problems(members, "n1")...).Error(), c.want)
	}
}
