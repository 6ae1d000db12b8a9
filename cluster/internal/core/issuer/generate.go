package issuer

import (
	"context"
	"errors"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Generate makes sure that a lease of count keys finds enough unused ones, unless other callers take them first.
// If the key space has too few and cannot grow, the error is fsm.ErrKeyspaceExhausted.
func (is *Issuer) Generate(ctx context.Context, space string, count uint64) error {
	_, err := is.generateFor(ctx, space, count, true)
	if errors.Is(err, fsm.ErrOutcomeUnknown) { // the caller's lease had no effect
		return noKeys(ctx)
	}
	return err
}

// generateFor generates keys until count keys of the newest length are unused, and returns the number of unused keys.
// One Generate may create fewer keys than requested. When all keys are generated, the key space grows: immediately if
// whole is set, otherwise after the last keys were leased. This may take many log entries. A transfer of leadership
// waits for at most one of them.
func (is *Issuer) generateFor(ctx context.Context, space string, count uint64, whole bool) (unused uint64, err error) {
	for !is.cfg.Leadership.Paused() {
		perm, id, err := is.cfg.Machine.Space(space)
		if err != nil {
			return 0, err
		}
		generateErr := is.generate(ctx, space, max(count, fsm.GenerateAhead(perm.Size())))
		if generateErr != nil && !errors.Is(generateErr, fsm.ErrKeyspaceExhausted) {
			return 0, generateErr
		}
		row, err := is.cfg.Machine.Keyspace(space)
		if err != nil {
			return 0, err
		}
		exhausted := generateErr != nil && row.Id == id // otherwise another caller has added a length in the meantime
		if row.Unused >= count || exhausted && row.Unused > 0 && !whole {
			return row.Unused, nil
		}
		if exhausted {
			if err := is.grow(ctx, row); err != nil {
				return 0, exhaustedError(err, row.Unused, count)
			}
		}
	}
	return 0, failure.ErrNotLeader
}

func (is *Issuer) generate(ctx context.Context, space string, count uint64) error {
	_, err := is.cfg.Proposer.SubmitOwn(ctx, &pb.Command{Op: &pb.Command_Generate{Generate: &pb.Generate{Keyspace: space, Count: count}}})
	return err
}

// exhaustedError returns the error for an exhausted key space that could not grow.
func exhaustedError(err error, left, wanted uint64) error {
	switch {
	case errors.Is(err, fsm.ErrKeyspaceExhausted): // the key space is not set to grow
		return fmt.Errorf("%w: %d are left, %d were asked for", fsm.ErrKeyspaceExhausted, left, wanted)
	case errors.Is(err, fsm.ErrKeyspacesMeet), errors.Is(err, fsm.ErrInvalidKeyspace), errors.Is(err, failure.ErrUpgrade):
		return fmt.Errorf("%w: %d are left, %d were asked for: %v", fsm.ErrKeyspaceExhausted, left, wanted, err)
	}
	return err
}

// GrowCommand returns the command that makes a key space continue with keys that are longer than those of the row.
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
