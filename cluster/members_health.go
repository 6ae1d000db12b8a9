package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// A healthy voter has stored all committed entries within storeWithin. It is asked every storeTick.
const (
	storeWithin = time.Second
	storeTick   = 100 * time.Millisecond
)

// storesEntries returns an error if a write that needs the voter would have to wait for it. Only the
// leader can tell.
func (n *Node) storesEntries(ctx context.Context, s raft.Server) error {
	committed := n.raft.CommitIndex()
	for start := time.Now(); ; pause(ctx, storeTick) {
		status, err := n.memberStatus(ctx, s)
		switch {
		case err != nil:
			return err
		case status.Fault != "":
			return errors.New(status.Fault)
		case n.transport.SendsSnapshot(s.ID):
			err = errors.New("it is being sent the whole state")
		case n.transport.IsAway(s.ID, n.raft.CurrentTerm()):
			err = errors.New("its raft does not answer")
		case status.LastLog < committed:
			err = fmt.Errorf("its log is at index %d of %d", status.LastLog, committed)
		}
		if err == nil || ctx.Err() != nil || time.Since(start) >= storeWithin {
			return err
		}
	}
}
