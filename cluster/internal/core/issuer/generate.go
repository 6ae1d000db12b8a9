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
	Unusable uint64 // free positions of the last length that the lease would pass over, as its refusal says
}

// usable returns how many unused keys of the last length the lease can get.
func (d Demand) usable(last *pb.Keyspace) uint64 { return last.Unused - min(last.Unused, d.Unusable) }

// Generate makes sure that a direct lease finds enough unused keys, unless other callers take
// them first. At the end of the key space, that includes those in the buffer. If there are too
// few and the key space cannot grow, the error is fsm.ErrKeyspaceExhausted.
func (is *Issuer) Generate(ctx context.Context, d Demand) error {
	_, err := is.generateFor(ctx, d, true)
	if errors.Is(err, fsm.ErrOutcomeUnknown) { // the caller's lease had no effect
		return noKeys(ctx)
	}
	short, ok := errors.AsType[*shortage](err)
	if !ok || is.cfg.Machine.IsRedeemable(d.Keyspace) {
		return err
	}

	b, _, err := is.lockBuffer(ctx, SpaceName(d.Keyspace))
	if err != nil {
		return err
	}
	defer b.Leasing.Unlock()
	return is.useLastKeys(ctx, b, d, short)
}

// generateFor generates keys until the newest length meets the demand, and returns the number
// of its usable keys. One Generate may create fewer keys than requested. When all keys are
// generated, the key space grows: immediately if whole is set, otherwise after the last keys
// were leased. This may take many log entries. A transfer of leadership waits for at most one
// of them.
func (is *Issuer) generateFor(ctx context.Context, d Demand, whole bool) (usable uint64, err error) {
	for !is.cfg.Leadership.Paused() {
		perm, id, err := is.cfg.Machine.Space(d.Keyspace)
		if err != nil {
			return 0, err
		}
		generateErr := is.generate(ctx, d.Keyspace, max(d.Count+d.Unusable, fsm.GenerateAhead(perm.Size())))
		if generateErr != nil && !errors.Is(generateErr, fsm.ErrKeyspaceExhausted) {
			return 0, generateErr
		}

		row, err := is.cfg.Machine.Keyspace(d.Keyspace)
		if err != nil {
			return 0, err
		}
		usable := d.usable(row)
		exhausted := generateErr != nil && row.Id == id // otherwise another caller has added a length in the meantime
		if usable >= d.Count || exhausted && usable > 0 && !whole {
			return usable, nil
		}

		if exhausted {
			if err := is.grow(ctx, row); err != nil {
				return 0, shortageOf(err, usable, d.Count)
			}
			d.Unusable = 0
		}
	}
	return 0, failure.ErrNotLeader
}

func (is *Issuer) generate(ctx context.Context, space string, count uint64) error {
	_, err := is.cfg.Proposer.SubmitOwn(ctx, &pb.Command{Op: &pb.Command_Generate{Generate: &pb.Generate{Keyspace: space, Count: count}}})
	return err
}

// GrowCommand returns the command that makes a key space continue with keys that are longer
// than those of the row.
func GrowCommand(row *pb.Keyspace) *pb.Command {
	return &pb.Command{Op: &pb.Command_GrowKeyspace{GrowKeyspace: &pb.GrowKeyspace{Keyspace: row.Name, FromLength: row.Length}}}
}

func (is *Issuer) grow(ctx context.Context, row *pb.Keyspace) error {
	cmd := GrowCommand(row)
	if err := propose.CheckSupported(is.cfg.Machine, cmd); err != nil {
		return err
	}
	result, err := is.cfg.Proposer.SubmitOwn(ctx, cmd)
	if err == nil && result.Count > 0 {
		is.cfg.Log.Warn("all keys are generated: the key space goes on with longer ones", "keyspace", row.Name, "length", result.Keyspace.Length)
	}
	return err
}
