package issuer

import (
	"context"
	"errors"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Demand describes a lease that the state machine refused because it found too few unused keys.
type Demand struct {
	Keyspace string
	Count    uint64
	// Unusable is how many of the key space's remaining keys must never be issued, because they contain a blocked
	// word or an admin has excluded them. It includes keys that are not yet generated (added to the table
	// unused_keys). If the key space has keys of several lengths, it covers only the longest keys.
	//
	// The number comes from the state machine's refusal of the lease, and is 0 if the refusal has none.
	Unusable uint64
}

// usable returns how many unused keys the lease can get, given the row of the newest tier.
func (d Demand) usable(newest *pb.Keyspace) uint64 {
	return newest.Unused - min(newest.Unused, d.Unusable)
}

// Generate adds keys to the state machine's table unused_keys, after a request found too few keys there. It is for
// requests that take their keys straight from that table instead of from the leader's buffer, such as those with an
// idempotency key. The caller then retries the request. The retry can fail again, because other requests may take
// the new keys first.
//
// If the key space is nearly used up and cannot grow to longer keys, the table may still have too few keys. If the
// table and the leader's buffer together have enough, Generate moves the buffered keys back to the table. Otherwise
// it returns fsm.ErrKeyspaceExhausted, and the buffer keeps its keys.
func (is *Issuer) Generate(ctx context.Context, demand Demand) error {
	_, err := is.generateFor(ctx, demand, needAll)
	// Only the leader's own entry is in doubt. The caller's request had no effect.
	if errors.Is(err, fsm.ErrOutcomeUnknown) {
		return retryableError(ctx)
	}

	// The buffer may have the missing keys. A redeemable key space, which holds voucher codes, has no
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

// generateFor proposes log entries that generate keys, until at least demand.Count keys are available. It returns
// the number of available keys. If the key space has keys of several lengths, only the longest keys count.
//
// If the key space runs out first, generateFor tries to grow it, that is, to continue with longer keys. In mode
// acceptFewer, it does so only if no key at all is left. For example, 100 keys are wanted and only 30 are left. In
// mode acceptFewer, generateFor returns 30. In mode needAll, it grows the key space.
func (is *Issuer) generateFor(ctx context.Context, demand Demand, mode leaseMode) (usable uint64, err error) {
	// Each log entry generates a limited number of keys, so this may take many rounds. Stop if the leader is
	// paused, so that a leadership transfer need not wait for them all.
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

		// The unusable positions belong to the previous tier.
		demand.Unusable = 0
	}
	return 0, failure.ErrNotLeader
}

// generateOnce proposes one command that generates keys. It returns the updated row of the newest tier, and
// whether that tier has no more keys to generate.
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

	// If the id has changed, another caller added a tier in the meantime.
	return newest, exhausted && newest.Id == tierID, nil
}

// GrowCommand returns the command that makes a key space continue with keys that are longer
// than those of the row.
func GrowCommand(row *pb.Keyspace) *pb.Command {
	op := &pb.GrowKeyspace{Keyspace: row.Name, FromLength: row.Length}
	return &pb.Command{Op: &pb.Command_GrowKeyspace{GrowKeyspace: op}}
}

// grow adds a tier after the row's tier, unless another caller has done so already.
func (is *Issuer) grow(ctx context.Context, row *pb.Keyspace) error {
	cmd := GrowCommand(row)
	if err := propose.CheckSupported(is.cfg.Machine, cmd); err != nil {
		return err
	}

	result, err := is.cfg.Proposer.SubmitOwn(ctx, cmd)
	if err != nil {
		return err
	}

	// The count is 0 if another caller added the tier.
	if result.Count > 0 {
		is.cfg.Log.Warn("all keys are generated: the key space goes on with longer ones",
			"keyspace", row.Name, "length", result.Keyspace.Length)
	}
	return nil
}
