package issuer

import (
	"context"
	"errors"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// fillRetry is the pause after a failed lease.
const fillRetry = 50 * time.Millisecond

// fill keeps the buffer filled while this node leads in term.
func (is *Issuer) fill(ctx context.Context, term uint64, space string, b *keybuf.Buffer) {
	// A request that takes no key can open the buffer too, such as the dry run of an exclusion.
	if is.awaitsFirstRequest(space) {
		select {
		case <-b.RefillDue:
		case <-ctx.Done():
			return
		}
	}

	// Check even an idle buffer once a second, so that its target size follows the demand.
	tick := time.NewTicker(time.Second)
	defer tick.Stop()

	lastWarning := ""
	for {
		proposed, err := is.refill(ctx, term, space, b)
		if err != nil {
			if ctx.Err() != nil {
				return
			}
			lastWarning = is.backOff(ctx, space, b, err, lastWarning)
			continue
		}
		if proposed {
			lastWarning = ""
			continue
		}

		select {
		case <-b.RefillDue:
		case <-tick.C:
			// Report even a few handed-out keys. After a split brain, the side with more writes wins, and
			// only these reports show in the log that this side issued keys.
			b.ReportSoon()
		case <-ctx.Done():
			return
		}
	}
}

// refill tops up the buffer if it is low, by reserving more keys with a log entry. From time to time, refill
// also records in the log how many keys the buffer has handed out. proposed is false if refill had nothing to
// write to the log.
//
// If refill cannot tell whether the reservation succeeded, it adds no keys to the buffer. That may waste the
// keys, but never issues one twice.
func (is *Issuer) refill(ctx context.Context, term uint64, space string, b *keybuf.Buffer) (proposed bool, err error) {
	// A transfer of leadership waits for this lock, so that it also returns the keys of a lease in
	// progress.
	if err := b.Leasing.Lock(ctx); err != nil {
		return false, err
	}
	defer b.Leasing.Unlock()

	if is.cfg.Leadership.Paused() {
		return false, failure.ErrNotLeader
	}
	// The log would refuse the lease. The buffer stays open, because Holds and WithoutKeys need it.
	if is.cfg.Machine.CheckIssuing(space) != nil {
		return false, nil
	}

	count, handedOut := b.NextRefill(time.Now())
	var result *pb.Result
	switch {
	case count > 0:
		result, err = is.leaseForBuffer(ctx, space, b, uint64(count), handedOut)
	case handedOut > 0:
		result, err = is.reportHandedOut(ctx, space, handedOut)
	default:
		return false, nil
	}
	if err != nil {
		// Retry the report only if it definitely failed, so that no key is counted twice.
		if !errors.Is(err, fsm.ErrOutcomeUnknown) {
			b.Unreport(handedOut)
		}
		return true, err
	}

	// If the lease belongs to a later term, the node lost leadership in between. A buffer serves a single
	// term, so nobody gets these keys.
	if result.Term != term {
		return true, failure.ErrNotLeader
	}
	if count == 0 {
		return true, nil
	}
	return true, is.addLease(term, space, b, result)
}

// leaseForBuffer leases up to count keys, and reports the keys that were handed out with the same
// entry. If the key space is exhausted, it tells the buffer.
func (is *Issuer) leaseForBuffer(ctx context.Context, space string, b *keybuf.Buffer, count, handedOut uint64) (*pb.Result, error) {
	// Read the supply before the lease, so that a change during it is noticed.
	supply := is.supply(space)

	op := &pb.Lease{
		Keyspace:  space,
		Count:     is.limitToOlderTier(space, count),
		HandedOut: handedOut,
	}
	result, err := is.leaseKeys(ctx, b, op, acceptFewer)
	if errors.Is(err, fsm.ErrKeyspaceExhausted) {
		b.Exhaust(err, supply, time.Now())
	}
	return result, err
}

// reportHandedOut tells the log how many keys were handed out, with a release that returns none.
// Without the report, a crash would count them as lost.
func (is *Issuer) reportHandedOut(ctx context.Context, space string, handedOut uint64) (*pb.Result, error) {
	report := &pb.Release{Keyspace: space, HandedOut: handedOut}
	return is.cfg.Proposer.SubmitOwn(ctx, releaseCommand(report))
}

// addLease puts the keys of an applied lease into the buffer.
func (is *Issuer) addLease(term uint64, space string, b *keybuf.Buffer, lease *pb.Result) error {
	encoder, err := is.grantEncoder(space, lease.Grants)
	if err != nil {
		return err
	}

	runs := make([]keyspace.Run, len(lease.Grants))
	for i, g := range lease.Grants {
		runs[i] = keyspace.Run{From: g.From, To: g.From + g.Count}
	}

	// Add takes time to encode the keys. The buffer must report them as held even then, so that
	// nobody can create a link under a guessed one.
	b.RecordLease(term, lease.Index, encoder.Space, runs)
	if len(runs) == 0 {
		return nil
	}
	if !b.Add(term, encoder, lease.Grants[0].Lease, runs...) {
		return failure.ErrNotLeader
	}
	return nil
}

// backOff sleeps after a refill failed with err, and normally logs a warning.
//
// To avoid repeating a warning, the caller passes the reason of the previous warning as lastWarning. backOff
// returns the value to pass next time.
func (is *Issuer) backOff(ctx context.Context, space string, b *keybuf.Buffer, err error, lastWarning string) string {
	reason := err.Error()
	switch {
	case errors.Is(err, fsm.ErrKeyspaceExhausted):
		// Leave out the requested count, which changes from one attempt to the next.
		reason = fsm.ErrKeyspaceExhausted.Error()
	case errors.Is(err, failure.ErrDiskFull), errors.Is(err, failure.ErrClock):
		// These problems last, so tell the waiting requests now instead of letting them time out.
		b.FailWaits(err)
	}

	fullDisk, _ := is.cfg.Disk.Fullness()
	switch {
	case fullDisk != "" || errors.Is(err, failure.ErrDiskFull):
		// The disk guard has logged this already.
		cancelable.Sleep(ctx, disk.RetryInterval)
	case !is.cfg.Leadership.Paused() && reason != lastWarning:
		lastWarning = reason
		is.cfg.Log.Warn("no keys leased", "keyspace", space, "reason", err)
	}

	cancelable.Sleep(ctx, fillRetry)
	return lastWarning
}

// supply returns what decides whether a key space can provide keys. An exhausted buffer compares it
// with an earlier value, to see whether another lease is worth trying.
func (is *Issuer) supply(space string) keybuf.Supply {
	rows, err := is.cfg.Machine.Lengths(space)
	if err != nil {
		return keybuf.Supply{}
	}

	newest := rows[len(rows)-1]
	supply := keybuf.Supply{
		Version: is.cfg.Machine.Version(),
		Length:  newest.Length,
		Grow:    newest.GetGrow(),
		OwnGrow: newest.Grow != nil,
	}
	for _, row := range rows {
		supply.Unused += row.Unused
	}
	return supply
}

// limitToOlderTier returns how many keys the leader should reserve next, normally count. It returns fewer if
// the key space has moved on to longer keys but still has a few short ones, which should be used up first.
//
// For example, count is 1,000 and 30 short keys are left. The state machine never mixes key lengths in one
// reservation, so a request for 1,000 would get only long keys. limitToOlderTier therefore returns 30.
func (is *Issuer) limitToOlderTier(space string, count uint64) uint64 {
	rows, err := is.cfg.Machine.Lengths(space)
	if err != nil {
		// The lease will return the error.
		return count
	}

	older := rows[:len(rows)-1]
	for _, row := range older {
		if row.Unused > 0 {
			return min(count, row.Unused)
		}
	}
	return count
}

// leaseMode says what a lease does at the end of a key space, when fewer keys are left than it
// asks for.
type leaseMode int

const (
	// acceptFewer takes the remaining keys. It is for a refill.
	acceptFewer leaseMode = iota
	// needAll takes none of the remaining keys. It is for an oversize lease, whose client cannot use fewer
	// keys than it asked for.
	needAll
)

// leaseKeys reserves op.Count keys with a log entry. The keys come from the state machine's table of unused
// keys, which holds only part of the key space. If that table runs short, leaseKeys has more keys added to
// it, and retries. The caller holds b.Leasing.
//
// The mode matters when the key space itself runs short. For example, op asks for 100 keys and only 30 are
// left. With acceptFewer, leaseKeys reserves those 30. With needAll, it fails, unless it can get the 100 by
// switching to longer keys or by taking keys back from the buffer b.
func (is *Issuer) leaseKeys(ctx context.Context, b *keybuf.Buffer, op *pb.Lease, mode leaseMode) (*pb.Result, error) {
	cmd := &pb.Command{Op: &pb.Command_Lease{Lease: op}}
	for {
		op.Jump = is.Jump()
		result, err := is.proposeInTerm(ctx, cmd).Get()
		if !errors.Is(err, fsm.ErrNotEnoughUnused) {
			return result, err
		}

		// When it refuses an oversize lease, the state machine sets result.Count to the number of remaining
		// keys that are blocked or excluded. For a refill, result.Count is 0.
		demand := Demand{Keyspace: op.Keyspace, Count: op.Count, Unusable: result.Count}
		usable, err := is.generateFor(ctx, demand, mode)

		// The keys that an oversize lease lacks may be in the buffer.
		short, isShort := errors.AsType[*shortage](err)
		if isShort && mode == needAll {
			usable = op.Count
			err = is.releaseLastKeys(ctx, b, demand, short)
		}
		if err != nil {
			return nil, err
		}

		// A refill settles for the keys that are left.
		op.Count = min(op.Count, usable)
	}
}

// proposeInTerm proposes a command and waits for the answer, until ctx or the leader's term ends. It adds no
// timeout on purpose. A slow command that reserves keys can still commit, and if the leader had stopped
// waiting, those keys would be marked as used but never handed out.
func (is *Issuer) proposeInTerm(ctx context.Context, cmd *pb.Command) propose.Answer {
	commands := []*pb.Command{cmd}
	return is.cfg.Proposer.Submit(ctx, commands, propose.Size(commands))[0]
}
