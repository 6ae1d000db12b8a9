package membership

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// Burn burns the keys that the loser of a split brain has issued. The handshake has checked that a
// caller which says it has yielded shares this cluster's past.
func (c *Client) Burn(ctx context.Context, from mux.Identity, r *clusterpb.BurnRequest) (*clusterpb.BurnResponse, error) {
	if !from.Yielded {
		return nil, fmt.Errorf("%w: %s has not yielded to this cluster", failure.ErrRefused, from.NodeID)
	}
	return c.answerFloors(ctx, from, r)
}

// answerFloors burns the keys that a node has issued apart from this cluster. It describes each
// floor that it does not apply, and goes on with the others. After an error, the loser retries.
func (c *Client) answerFloors(ctx context.Context, loser mux.Identity, r *clusterpb.BurnRequest) (*clusterpb.BurnResponse, error) {
	response := &clusterpb.BurnResponse{Burned: map[string]uint64{}, Counted: true}
	floors := loserFloors(r)
	if len(floors) == 0 {
		return response, nil
	}

	if err := c.Reads.CatchUp(ctx); err != nil {
		return nil, err
	}
	isCopy := c.isCopyOfMember(ctx, loser)

	for _, floor := range floors {
		if err := c.answerFloor(ctx, loser, floor, isCopy, response); err != nil {
			return nil, err
		}
	}
	return response, nil
}

// answerFloor applies one floor, and adds the outcome to the response and the log.
func (c *Client) answerFloor(ctx context.Context, loser mux.Identity, floor loserFloor, isCopy bool, response *clusterpb.BurnResponse) error {
	cfg := c.Local.cfg
	rows, err := cfg.Machine.Keyspaces()
	if err != nil {
		return err
	}

	for _, part := range floor.split(rows) {
		name := floor.Keyspace.GetName()
		if part.lengths != nil {
			name = part.lengths[0].Name
		}
		what := []any{"node", loser.NodeID, "keyspace", name, "floor", part.position}
		burned, err := c.burnPart(ctx, floor, part, isCopy)

		if reason, ok := errors.AsType[floorRefusal](err); ok {
			cfg.Log.Warn("keys of the other side of a recovery are not burned, and may be issued again", append(what, "reason", reason)...)
			response.Refused = append(response.Refused, fmt.Sprintf("the floor %d of key space %q (%s)", part.position, name, reason))
			continue
		}
		if err != nil {
			return err
		}

		cfg.Audit.Info("keys of the other side of a recovery are burned", append(what, "burned", burned)...)
		response.Burned[name] += burned
	}
	return nil
}

// floorRefusal says why a floor is not applied, and what an admin can do.
type floorRefusal string

func (r floorRefusal) Error() string { return string(r) }

func refuseFloor(format string, args ...any) error { return floorRefusal(fmt.Sprintf(format, args...)) }

// isCopyOfMember reports whether a healthy member runs with the loser's disk. The loser then comes
// from a drill, whose keys no real client has.
func (c *Client) isCopyOfMember(ctx context.Context, loser mux.Identity) bool {
	cfg := c.Local.cfg
	row, err := cfg.Machine.Node(loser.NodeID)
	if err != nil || row == nil || row.Removed || row.DiskId != loser.DiskID {
		return false
	}

	member := cfg.Peers.Ask(ctx, raft.Server{ID: raft.ServerID(row.Id), Address: raft.ServerAddress(row.Cluster)})
	return member.Fault() == nil && member.Status.Disk == loser.DiskID
}

// burnPart returns the number of keys that it has burned in one key space, or a floorRefusal.
func (c *Client) burnPart(ctx context.Context, floor loserFloor, part floorPart, isCopy bool) (burned uint64, err error) {
	machine := c.Local.cfg.Machine
	lengths := part.lengths
	if lengths == nil {
		return 0, refuseFloor("it has no key space of that form; if you need one, run %s", floor.createCommand(part.position))
	}

	// Each floor pauses the leader. So a request may time out before the last one, and its retry
	// must continue there.
	isCovered, err := floor.isCovered(machine, part)
	if err != nil || isCovered {
		return 0, err
	}

	name := lengths[0].Name
	if isCopy {
		return 0, refuseFloor("the sender is a copy of a healthy member; if real clients have its keys, run kgs keyspace update %s --floor %d", name, part.position)
	}

	isExact := machine.Version() >= cmdset.ExactFloors && floor.isCertainFor(lengths)
	burned, err = c.raiseFloor(ctx, lengths, part.position, isExact)
	if errors.Is(err, fsm.ErrInvalidKeyspace) || errors.Is(err, failure.ErrUpgrade) {
		return 0, refuseFloor("%v; to repeat no key, run kgs keyspace update %s --retired", err, name)
	}
	return burned, err
}

// raiseFloor raises the floor of the key space with these lengths, and returns how many keys that
// has burned.
func (c *Client) raiseFloor(ctx context.Context, lengths []*pb.Keyspace, position uint64, isExact bool) (burned uint64, err error) {
	op := &pb.UpdateKeyspace{Keyspace: lengths[0].Name, Floor: position, ExactFloor: isExact}
	result, err := c.Writes.WriteOne(ctx, &pb.Command{Op: &pb.Command_UpdateKeyspace{UpdateKeyspace: op}})
	if err != nil || isExact {
		return result.GetCount(), err
	}

	// Only the result of an exact floor has a count.
	if err := c.Reads.CatchUp(ctx); err != nil {
		return 0, err
	}
	after, err := c.Local.cfg.Machine.Lengths(op.Keyspace)
	if err != nil {
		return 0, err
	}
	return after[0].Tally.GetBurned() - lengths[0].Tally.GetBurned(), nil
}
