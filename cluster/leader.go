package cluster

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/rpc"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// leader is the node that leads: this one (localLeader) or another one (remoteLeader). Each call is
// one attempt and ends with its context. retry.go decides whether another attempt follows.
type leader interface {
	// propose has the commands applied, and returns an answer for each.
	propose(ctx context.Context, commands []*pb.Command) []propose.Answer
	// takeKeys takes keys for good from the buffer of a key space.
	takeKeys(ctx context.Context, space string, count int) ([]keybuf.Grant, error)
	// readIndex returns the log index that a linearizable read must see.
	readIndex(ctx context.Context) (uint64, error)
	// change adds or removes a member, or transfers leadership.
	change(ctx context.Context, m rpc.Method, request, response proto.Message) error
}

// leaderAt returns the leader with this id and address. Only leaderWatch calls it, when the leader changes.
// So requests need not ask whether this node leads.
func (n *Node) leaderAt(id, addr string) leader {
	if id == n.cfg.NodeID {
		return localLeader{n}
	}
	if last := n.remote; last != nil {
		if last.id == id && last.addr == addr {
			return last
		}
		time.AfterFunc(await.MaxRequestTime, last.stop) // until then, its queues refuse the requests that still reach them
	}
	n.remote = newRemoteLeader(n, id, addr)
	return n.remote
}
