package writes

import (
	"context"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

const (
	leftoversTimeout  = 10 * time.Minute // a node that is cut off waits this long for another leader
	leftoversPerEntry = 4                // this many commands fit into one log entry
)

// ReleaseLeftovers gives back the keys that were still in this node's buffers when it lost leadership, so
// that they are not wasted. It waits until another node leads, and sends that node the given commands, which
// mark the keys as unused again (see Issuer.Leftovers). self is this node's id.
//
// It returns how many keys the cluster took back, even if it also returns an error.
func (w *Writer) ReleaseLeftovers(ctx context.Context, self string, commands []*pb.Command) (count uint64, err error) {
	ctx, cancel := context.WithTimeout(ctx, leftoversTimeout)
	defer cancel()
	if err := w.awaitOtherLeader(ctx, self); err != nil {
		return 0, err
	}

	writeCtx, cancelWrite := context.WithTimeout(ctx, await.MaxRequestTime)
	defer cancelWrite()

	for chunk := range slices.Chunk(commands, leftoversPerEntry) {
		for _, answer := range w.Write(writeCtx, chunk) {
			result, err := answer.Get()
			if err != nil {
				return count, err
			}
			count += result.Count
		}
	}
	return count, nil
}

// awaitOtherLeader waits until a node other than self leads. It returns failure.ErrNoLeader if
// ctx ends first. A node that has lost leadership returns its buffered keys through that leader.
func (w *Writer) awaitOtherLeader(ctx context.Context, self string) error {
	for {
		leader := w.cfg.Router.Current()
		if leader.ID != "" && leader.ID != self {
			return nil
		}
		if ctx.Err() != nil {
			return failure.ErrNoLeader
		}
		leader.AwaitChange(ctx)
	}
}
