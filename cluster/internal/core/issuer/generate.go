package issuer

import (
	"context"
	"errors"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Demand is what a lease has asked for and not got.
type Demand struct {
	Keyspace string
	Count    uint64
	// Unusable is the number of unused positions of the newest length that the lease would pass
	// over, because their keys are blocked or excluded. Its refusal has that number.
	Unusable uint64
}

// usable returns how many unused keys the lease can get, given the row of the newest length.
func (d Demand) usable(newest *pb.Keyspace) uint64 {
	return newest.Unused - min(newest.Unused, d.Unusable)
}

// Generate adds keys to unused_keys after the log has refused a direct lease (pb.Lease.Direct), or
// a batch of codes, for lack of them. The next attempt then finds enough, unless other callers take
// them first. If the key space has too few keys and cannot grow, Generate releases those in the
// buffer. If even that would not be enough, the error is fsm.ErrKeyspaceExhausted.
func (is *Issuer) Generate(ctx context.Context, demand Demand) error {
	_, err := is.generateFor(ctx, demand, needAll)
	// Only the leader's own entry is in doubt. The caller's request had no effect.
	if errors.Is(err, fsm.ErrOutcomeUnknown) {
		return retryableError(ctx)
	}

	// The buffer may have the missing keys. A redeemable key space, which holds codes, has no
	// buffer.
	short, isShort := errors.AsType[*shortage](err)
	if !isShort || is.cfg.Machine.IsRedeemable(demand.Keyspace) {
		return err
	}

	b, _, err := is.lockBuffer(ctx, SpaceName(demand.Keyspace))
	if err != nil {
		return err
	}
	defer b.Leasing.Unlock()

	return is.releaseLastKeys(ctx, b, demand, short)
}

// generateFor generates keys until the newest length meets the demand. It returns the number of
// unused keys of that length, minus demand.Unusable. If the length has too few and no more to
// generate, mode decides: needAll grows the key space at once, and acceptFewer only when that
// number is 0.
//
// This may take many log entries, because each may generate fewer keys than requested. A transfer
// of leadership waits for at most one of them.
func (is *Issuer) generateFor(ctx context.Context, demand Demand, mode leaseMode) (usable uint64, err error) {
	for !is.cfg.Leadership.Paused() {
		newest, allGenerated, err := is.generateOnce(ctx, demand)
		if err != nil {
			return 0, err
		}

		usable := demand.usable(newest)
		if usable >= demand.Count {
			return usable, nil
		}
		if !allGenerated {
			continue
		}
		if usable > 0 && mode == acceptFewer {
			return usable, nil
		}

		if err := is.grow(ctx, newest); err != nil {
			return 0, shortageOf(err, usable, demand.Count)
		}

		// The unusable positions belong to the previous length.
		demand.Unusable = 0
	}
	return 0, failure.ErrNotLeader
}

// generateOnce proposes one command that generates keys. It returns the row of the newest length
// afterwards, and whether that length has no more keys to generate.
func (is *Issuer) generateOnce(ctx context.Context, demand Demand) (newest *pb.Keyspace, allGenerated bool, err error) {
	perm, tierID, err := is.cfg.Machine.Space(demand.Keyspace)
	if err != nil {
		return nil, false, err
	}

	// Generate well ahead of the demand, so that later leases need no such entry.
	op := &pb.Generate{
		Keyspace: demand.Keyspace,
		Count:    max(demand.Count+demand.Unusable, fsm.GenerateAhead(perm.Size())),
	}
	_, err = is.cfg.Proposer.SubmitOwn(ctx, &pb.Command{Op: &pb.Command_Generate{Generate: op}})
	exhausted := errors.Is(err, fsm.ErrKeyspaceExhausted)
	if err != nil && !exhausted {
		return nil, false, err
	}

	newest, err = is.cfg.Machine.Keyspace(demand.Keyspace)
	if err != nil {
		return nil, false, err
	}

	// If the id has changed, another caller has added a length in the meantime.
	return newest, exhausted && newest.Id == tierID, nil
}

// GrowCommand returns the command that makes a key space continue with keys that are longer
// than those of the row.
func GrowCommand(row *pb.Keyspace) *pb.Command {
	op := &pb.GrowKeyspace{Keyspace: row.Name, FromLength: row.Length}
	return &pb.Command{Op: &pb.Command_GrowKeyspace{GrowKeyspace: op}}
}

// grow adds a key length after that of the row, unless another caller has done so already.
func (is *Issuer) grow(ctx context.Context, row *pb.Keyspace) error {
	cmd := GrowCommand(row)
	if err := propose.CheckSupported(is.cfg.Machine, cmd); err != nil {
		return err
	}

	result, err := is.cfg.Proposer.SubmitOwn(ctx, cmd)
	if err != nil {
		return err
	}

	// The count is 0 if another caller has added the length.
	if result.Count > 0 {
		is.cfg.Log.Warn("all keys are generated: the key space goes on with longer ones",
			"keyspace", row.Name, "length", result.Keyspace.Length)
	}
	return nil
}
