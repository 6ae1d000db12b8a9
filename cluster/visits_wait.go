package cluster

import (
	"context"
	"errors"
	"time"

	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// journalPoll is how often AwaitVisits looks at the journal.
const journalPoll = 25 * time.Millisecond

// AwaitVisits has the leader fold the journal of visits now, and waits until all reports include the visits that
// are in the log. It returns 0 once they do. If that takes longer than patience, it returns a position in the
// journal. The caller continues by passing that as end, to any node; its first call passes 0.
func (n *Node) AwaitVisits(ctx context.Context, end uint64, patience time.Duration) (uint64, error) {
	giveUpAt := time.Now().Add(patience)
	if err := n.CatchUp(ctx, Linearizable); err != nil {
		return 0, err
	}

	for hasAsked := false; ; hasAsked = true {
		journal, err := n.machine.VisitJournal()
		if err != nil {
			return 0, err
		}

		if end == 0 || end > journal.Next { // a restore can lower the positions
			end = journal.Next
		}
		if journal.First >= end {
			return 0, nil
		}

		// After another error, the next call asks again. A leader of 0.15.0 refuses, but folds within a minute.
		if !hasAsked {
			if err := n.hurryFolds(ctx); errors.Is(err, ErrDiskFull) {
				return 0, err
			}
		}
		if time.Now().After(giveUpAt) || !cancelable.Sleep(ctx, journalPoll) {
			return end, nil
		}
	}
}

func (n *Node) hurryFolds(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, peers.StatusTimeout)
	defer cancel()

	switch leader := n.router.Current(); leader.ID {
	case "":
		return ErrNoLeader
	case n.cfg.NodeID:
		return n.upkeep.HurryFolds()
	default:
		return leader.Change(ctx, peers.MethodFold, &emptypb.Empty{}, &emptypb.Empty{})
	}
}

// answerFold is hurryFolds for another node.
func (n *Node) answerFold(context.Context, mux.Identity, *emptypb.Empty) (*emptypb.Empty, error) {
	return &emptypb.Empty{}, n.upkeep.HurryFolds()
}
