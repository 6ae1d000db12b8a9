package cluster

import (
	"context"
	"errors"

	"github.com/kgs-cluster/kgs/cluster/internal/propose"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// writeKnown writes the commands that all members support, and answers the others with err. So a batch
// does not fail because of one link.
func (n *Node) writeKnown(ctx context.Context, commands []*pb.Command, err error) []propose.Answer {
	answers := propose.FailAll(len(commands), err)
	var known []*pb.Command
	var at []int
	for i, cmd := range commands {
		if propose.CheckSupported(n.machine, cmd) == nil {
			known, at = append(known, cmd), append(at, i)
		}
	}
	if len(known) == 0 || !errors.Is(err, ErrUpgrade) {
		return answers
	}
	for i, a := range n.write(ctx, known) {
		answers[at[i]] = a
	}
	return answers
}
