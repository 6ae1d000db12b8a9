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

// ReleaseLeftovers writes the commands that return a deposed leader's keys, once a node other
// than self leads. It returns the number of keys that were taken back.
func (w *Writer) ReleaseLeftovers(ctx context.Context, self string, commands []*pb.Command) (count uint64, err error) {
	ctx, stop := context.WithTimeout(ctx, leftoversTimeout)
	defer stop()

	for to := w.cfg.Router.Current(); to.ID == "" || to.ID == self; to = w.cfg.Router.Current() {
		if ctx.Err() != nil {
			return 0, failure.ErrNoLeader
		}
		to.AwaitChange(ctx)
	}

	ctx, cancel := context.WithTimeout(ctx, await.MaxRequestTime)
	defer cancel()

	for some := range slices.Chunk(commands, leftoversPerEntry) {
		for _, a := range w.Write(ctx, some) {
			result, err := a.Get()
			if err != nil {
				return count, err
			}
			count += result.Count
		}
	}

	return count, nil
}
