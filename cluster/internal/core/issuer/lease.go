package issuer

import (
	"context"
	"errors"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// fillRetry is the pause after a failed lease.
const fillRetry = 50 * time.Millisecond

// fill keeps the buffer filled while this node leads in term.
func (is *Issuer) fill(ctx context.Context, term uint64, space string, b *keybuf.Buffer) {
	tick := time.NewTicker(time.Second) // updates the target
	defer tick.Stop()

	logged := "" // last logged reason for missing keys
	for {
		for more := true; more; {
			var err error
			if more, err = is.refill(ctx, term, space, b); err == nil {
				if more {
					logged = ""
				}
				continue
			}

			if ctx.Err() != nil {
				return
			}

			why := err.Error()
			if errors.Is(err, fsm.ErrKeyspaceExhausted) {
				why = fsm.ErrKeyspaceExhausted.Error() // without the requested count
			} else if errors.Is(err, failure.ErrDiskFull) || errors.Is(err, failure.ErrClock) {
				b.FailWaits(err)
			}

			if full, _ := is.cfg.Disk.Fullness(); full != "" || errors.Is(err, failure.ErrDiskFull) {
				await.Sleep(ctx, disk.RetryInterval) // the disk guard has logged this
			} else if !is.cfg.Leadership.Paused() && why != logged {
				logged = why
				is.cfg.Log.Warn("no keys leased", "keyspace", space, "reason", err)
			}
			await.Sleep(ctx, fillRetry)
		}
		select {
		case <-b.Low:
		case <-tick.C:
			b.ReportSoon() // if a recovery splits the cluster, only the log shows that this part issues keys
		case <-ctx.Done():
			return
		}
	}
}

// refill leases keys if the buffer needs some. more tells the caller to call it again. It
// abandons a lease whose outcome is unknown, or that was applied in another term.
func (is *Issuer) refill(ctx context.Context, term uint64, space string, b *keybuf.Buffer) (more bool, err error) {
	// A transfer waits for a lease in progress, so that it can return its keys too.
	if err := b.Leasing.Lock(ctx); err != nil {
		return false, err
	}
	defer b.Leasing.Unlock()

	if is.cfg.Leadership.Paused() {
		return true, failure.ErrNotLeader
	}

	count, handedOut := b.NextRefill(time.Now())
	var result *pb.Result
	switch {
	case count > 0:
		supply := is.supply(space) // before the lease, so that a change during it is noticed
		result, err = is.leaseKeys(ctx, b, &pb.Lease{
			Keyspace:  space,
			Count:     is.leasable(space, uint64(count)),
			HandedOut: handedOut,
			Sealed:    is.sealsLease(space),
		}, false)
		if errors.Is(err, fsm.ErrKeyspaceExhausted) {
			b.Exhaust(err, supply, time.Now())
		}
	case handedOut > 0:
		result, err = is.cfg.Proposer.SubmitOwn(ctx, &pb.Command{Op: &pb.Command_Release{Release: &pb.Release{Keyspace: space, HandedOut: handedOut}}})
	default:
		return false, nil
	}

	if err != nil {
		if !errors.Is(err, fsm.ErrOutcomeUnknown) {
			b.Unreport(handedOut)
		}
		return true, err
	}

	if result.Term != term {
		return true, failure.ErrNotLeader
	}
	if count == 0 {
		return true, nil
	}

	keys, err := is.grantEncoder(space, result.Grants)
	if err != nil {
		return true, err
	}

	incoming := make([]keyspace.Run, len(result.Grants))
	for i, g := range result.Grants {
		incoming[i] = keyspace.Run{From: g.From, To: g.From + g.Count}
	}

	b.RecordLease(term, result.Index, keys.Space, incoming)
	if len(incoming) > 0 && !b.Add(term, keys, result.Grants[0].Lease, incoming...) {
		return true, failure.ErrNotLeader
	}
	return true, nil
}

// supply returns the state of the key space on this node.
func (is *Issuer) supply(space string) keybuf.Supply {
	rows, err := is.cfg.Machine.Lengths(space)
	if err != nil {
		return keybuf.Supply{}
	}

	last := rows[len(rows)-1]
	s := keybuf.Supply{
		Version: is.cfg.Machine.Version(),
		Length:  last.Length,
		Grow:    last.GetGrow(),
		OwnGrow: last.Grow != nil,
	}

	for _, row := range rows {
		s.Unused += row.Unused
	}
	return s
}

// leasable returns count, or fewer if an older length of the key space still has keys: these are
// leased first.
func (is *Issuer) leasable(space string, count uint64) uint64 {
	rows, err := is.cfg.Machine.Lengths(space)
	if err != nil {
		return count // the lease will return the error
	}
	for _, row := range rows[:len(rows)-1] {
		if row.Unused > 0 {
			return min(count, row.Unused)
		}
	}
	return count
}

// leaseKeys proposes a lease. If there are too few keys, it generates some and tries again. At
// the end of the key space, a lease for the buffer gets the remaining keys. A lease for one
// caller must be whole, because the caller could not use a part, and its keys would be lost.
// The caller holds the Leasing lock of b.
func (is *Issuer) leaseKeys(ctx context.Context, b *keybuf.Buffer, op *pb.Lease, whole bool) (*pb.Result, error) {
	cmd := &pb.Command{Op: &pb.Command_Lease{Lease: op}}
	for {
		op.Jump = is.Jump()
		result, err := is.proposeInTerm(ctx, cmd).Get()
		if !errors.Is(err, fsm.ErrNotEnoughUnused) {
			return result, err
		}

		d := Demand{Keyspace: op.Keyspace, Count: op.Count, Unusable: result.Count}
		usable, err := is.generateFor(ctx, d, whole)
		if short, ok := errors.AsType[*shortage](err); ok && whole {
			usable, err = op.Count, is.useLastKeys(ctx, b, d, short)
		}
		if err != nil {
			return nil, err
		}
		op.Count = min(op.Count, usable)
	}
}

// proposeInTerm proposes a command that moves keys. It has no timeout, because a slow lease
// still commits, and giving up on it would lose its keys. The wait ends with the term at the
// latest.
func (is *Issuer) proposeInTerm(ctx context.Context, cmd *pb.Command) propose.Answer {
	commands := []*pb.Command{cmd}
	return is.cfg.Proposer.Submit(ctx, commands, propose.Size(commands))[0]
}
