package membership

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/core/reads"
	"github.com/kgs-cluster/kgs/cluster/internal/core/writes"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// Registrar is the task that records a node in the table of nodes.
type Registrar struct {
	ID            *identity.File
	HTTP, Address string // as advertised
	NonVoter      bool
	Peers         *peers.Poller
	Log           hclog.Logger
	Machine       *fsm.Machine
	Reads         reads.Waiter
	Writes        writes.Committer
	Fail          func(error) // stops the node
}

// registerRetry is the pause after a failed attempt to register.
const registerRetry = 200 * time.Millisecond

// Register records this node's data directory and addresses in the table of nodes. It first
// waits until this node has the initial state of the cluster.
func (r Registrar) Register(ctx context.Context) {
	for ctx.Err() == nil && r.Reads.AwaitFormed(ctx) != nil {
		cancelable.Sleep(ctx, registerRetry)
	}
	for ctx.Err() == nil {
		if err := r.registerOnce(ctx); err == nil {
			return
		} else if errors.Is(err, fsm.ErrNodeConflict) {
			r.Fail(err)
			return
		}
		cancelable.Sleep(ctx, registerRetry)
	}
}

func (r Registrar) registerOnce(ctx context.Context) error {
	try, done := context.WithTimeout(ctx, peers.AskTimeout)
	defer done()

	if err := r.Reads.CatchUp(try); err != nil {
		return err
	}

	if err := r.ID.Adopt(r.Machine.ClusterID()); err != nil {
		if errors.Is(err, identity.ErrOtherCluster) {
			err = fmt.Errorf("%w; if kgs cluster recover --copy was interrupted, repeat it", err)
		}
		r.Fail(err)
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, peers.AskTimeout)
	defer cancel()

	old, err := r.Machine.Node(r.ID.Name().Node)
	if err != nil {
		return err
	}

	asVoter, err := r.Peers.Servers(func(s raft.Server) bool { return peers.IsVoter(s) && string(s.ID) == r.ID.Name().Node })
	if err != nil {
		return err
	}
	votes := len(asVoter) > 0

	row := &pb.Node{
		Id:       r.ID.Name().Node,
		DiskId:   r.ID.Name().Disk,
		Http:     r.HTTP,
		Cluster:  r.Address,
		NonVoter: !votes && (old.GetNonVoter() || r.NonVoter),
	}
	if !proto.Equal(old, row) {
		if _, err := r.Writes.WriteOne(ctx, putNode(row)); err != nil {
			return err
		}
	}

	r.warnIfRoleDiffers(row)
	return nil
}

// warnIfRoleDiffers says so if the node's setting has no effect. A restart keeps the role, because a
// forgotten flag must not change the size of the majority.
func (r Registrar) warnIfRoleDiffers(row *pb.Node) {
	if row.NonVoter == r.NonVoter {
		return
	}

	what := "--non-voter has no effect, because this node is a voter already; unset it, or to make the node a read replica"
	if row.NonVoter {
		what = "this node stays a read replica, although --non-voter is not set; to make it a voter"
	}
	r.Log.Warn(what + ", run kgs cluster replace " + row.Id + ", and once it has exited, start it with an empty data directory")
}

func putNode(row *pb.Node) *pb.Command {
	return &pb.Command{Op: &pb.Command_PutNode{PutNode: &pb.PutNode{Node: row}}}
}
