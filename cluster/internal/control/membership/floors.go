package membership

import (
	"context"
	"errors"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Burn burns the keys that the loser of a split brain has issued. The handshake has checked that a
// caller which says it has yielded shares this cluster's past.
func (c *Client) Burn(ctx context.Context, from mux.Identity, r *clusterpb.BurnRequest) (*clusterpb.BurnResponse, error) {
	if !from.Yielded {
		return nil, fmt.Errorf("%w: %s has not yielded to this cluster", failure.ErrRefused, from.NodeID)
	}

	refused, err := c.raiseFloors(ctx, from.NodeID, r.Floors)
	return &clusterpb.BurnResponse{Refused: refused}, err
}

// raiseFloors burns the keys that a node has issued apart from this cluster. It describes each
// floor that the cluster refuses, and goes on with the others.
func (c *Client) raiseFloors(ctx context.Context, id string, floors []*pb.Floor) (refused []string, err error) {
	if len(floors) == 0 {
		return nil, nil
	}
	if err := c.Reads.CatchUp(ctx); err != nil {
		return nil, err
	}

	for _, floor := range floors {
		// Each floor pauses the leader. So a request may time out before the last one, and its retry
		// must continue there. A loser that a supervisor restarts may also send them again and again.
		reached, err := c.floorOf(floor.Keyspace)
		if err == nil && reached >= floor.Position {
			continue
		}
		if err == nil {
			op := &pb.UpdateKeyspace{Keyspace: floor.Keyspace, Floor: floor.Position}
			_, err = c.Writes.WriteOne(ctx, &pb.Command{Op: &pb.Command_UpdateKeyspace{UpdateKeyspace: op}})
		}

		what := []any{"node", id, "keyspace", floor.Keyspace, "floor", floor.Position}
		switch {
		case err == nil:
			c.Local.cfg.Audit.Info("keys of the other side of a recovery are burned", what...)
		case errors.Is(err, fsm.ErrKeyspaceNotFound), errors.Is(err, fsm.ErrInvalidKeyspace), errors.Is(err, failure.ErrUpgrade):
			c.Local.cfg.Log.Warn("keys of the other side of a recovery cannot be burned, and may be issued again", append(what, "reason", err)...)
			refused = append(refused, fmt.Sprintf("the floor %d of key space %q (%v)", floor.Position, floor.Keyspace, err))
		default:
			return nil, err
		}
	}
	return refused, nil
}

// floorOf returns the floor of a key space, which counts the positions of all its lengths.
func (c *Client) floorOf(space string) (floor uint64, err error) {
	lengths, err := c.Local.cfg.Machine.Lengths(space)
	for _, length := range lengths {
		floor += length.Floor
	}
	return floor, err
}
