package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/propose"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// fillRetry is the pause after a failed lease.
const fillRetry = 50 * time.Millisecond

// fill keeps the buffer filled while this node leads in term.
func (n *Node) fill(ctx context.Context, term uint64, space string, b *keybuf.Buffer) {
	tick := time.NewTicker(time.Second) // updates the target
	defer tick.Stop()
	said := "" // last logged reason for missing keys
	for {
		for more := true; more; {
			var err error
			if more, err = n.refill(ctx, term, space, b); err == nil {
				if more {
					said = ""
				}
				continue
			}
			if ctx.Err() != nil {
				return
			}
			why := err.Error()
			if errors.Is(err, fsm.ErrKeyspaceExhausted) {
				why = fsm.ErrKeyspaceExhausted.Error() // without the requested count
			} else if errors.Is(err, ErrDiskFull) || errors.Is(err, ErrClock) {
				b.FailWaits(err)
			}
			if full, _ := n.dir.Disk.Fullness(); full != "" || errors.Is(err, ErrDiskFull) {
				await.Sleep(ctx, disk.RetryInterval) // the disk guard has logged this
			} else if !n.lead.Paused() && why != said {
				said = why
				n.log.Warn("no keys leased", "keyspace", space, "reason", err)
			}
			await.Sleep(ctx, fillRetry)
		}
		select {
		case <-b.Low:
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// refill leases keys if the buffer needs some. more tells the caller to call it again. It abandons a lease
// whose outcome is unknown, or that was applied in another term.
func (n *Node) refill(ctx context.Context, term uint64, space string, b *keybuf.Buffer) (more bool, err error) {
	// A transfer waits for a lease in progress, so that it can return its keys too.
	if err := b.Leasing.Lock(ctx); err != nil {
		return false, err
	}
	defer b.Leasing.Unlock()
	if n.lead.Paused() {
		return true, ErrNotLeader
	}
	count, handedOut := b.Want(time.Now())
	var result *pb.Result
	switch {
	case count > 0:
		of := n.supply(space) // before the lease, so that a change during it is noticed
		result, err = n.leaseKeys(ctx, &pb.Lease{Keyspace: space, Count: n.leasable(space, uint64(count)), HandedOut: handedOut, Sealed: n.sealsLease(space)}, false)
		if errors.Is(err, fsm.ErrKeyspaceExhausted) {
			b.Exhaust(err, of, time.Now())
		}
	case handedOut > 0:
		result, err = n.proposer.Apply(ctx, &pb.Command{Op: &pb.Command_Release{Release: &pb.Release{Keyspace: space, HandedOut: handedOut}}})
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
		return true, ErrNotLeader
	}
	if count == 0 {
		return true, nil
	}
	keys, err := n.grantEncoder(space, result.Grants)
	if err != nil {
		return true, err
	}
	coming := make([]keyspace.Run, len(result.Grants))
	for i, g := range result.Grants {
		coming[i] = keyspace.Run{From: g.From, To: g.From + g.Count}
	}
	b.Settle(term, result.Index, keys.Space, coming)
	for _, g := range result.Grants {
		if !b.Add(term, keys, g.Lease, keyspace.Run{From: g.From, To: g.From + g.Count}) {
			return true, ErrNotLeader
		}
	}
	return true, nil
}

// supply returns the state of the key space on this node.
func (n *Node) supply(space string) keybuf.Supply {
	rows, err := n.machine.Lengths(space)
	if err != nil {
		return keybuf.Supply{}
	}
	last := rows[len(rows)-1]
	s := keybuf.Supply{Version: n.machine.Version(), Length: last.Length, Grow: last.GetGrow(), OwnGrow: last.Grow != nil}
	for _, row := range rows {
		s.Unused += row.Unused
	}
	return s
}

// leasable returns count, or fewer if an older length of the key space still has keys: these are
// leased first.
func (n *Node) leasable(space string, count uint64) uint64 {
	rows, err := n.machine.Lengths(space)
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
func (n *Node) leaseKeys(ctx context.Context, op *pb.Lease, whole bool) (*pb.Result, error) {
	cmd := &pb.Command{Op: &pb.Command_Lease{Lease: op}}
	for {
		op.Jump = n.jump()
		result, err := n.proposeInTerm(ctx, cmd).Get()
		if !errors.Is(err, fsm.ErrNotEnoughUnused) {
			return result, err
		}
		unused, err := n.generateFor(ctx, op.Keyspace, op.Count, whole)
		if err != nil {
			return nil, err
		}
		op.Count = min(op.Count, unused)
	}
}

// proposeInTerm is proposeOne for commands that move keys. It has no timeout, because a slow lease still commits,
// and giving up on it would lose its keys. The wait ends with the term at the latest.
func (n *Node) proposeInTerm(ctx context.Context, cmd *pb.Command) propose.Answer {
	commands := []*pb.Command{cmd}
	return n.proposer.Submit(ctx, commands, propose.Size(commands))[0]
}

// generateFor generates keys until count keys of the newest length are unused, and returns how
// many are. One Generate may create fewer keys than requested. When all keys are generated, the
// key space grows: immediately if whole is set, otherwise after the last keys were leased. This
// may take many log entries. A transfer of leadership waits for at most one of them.
func (n *Node) generateFor(ctx context.Context, space string, count uint64, whole bool) (unused uint64, err error) {
	for !n.lead.Paused() {
		generated := n.generate(ctx, space, count)
		if generated != nil && !errors.Is(generated, fsm.ErrKeyspaceExhausted) {
			return 0, generated
		}
		row, err := n.machine.Keyspace(space)
		if err != nil {
			return 0, err
		}
		if row.Unused >= count || generated != nil && row.Unused > 0 && !whole {
			return row.Unused, nil
		}
		if generated != nil {
			if err := n.grow(ctx, row); err != nil {
				return 0, exhaustedError(err, row.Unused, count)
			}
		}
	}
	return 0, ErrNotLeader
}

func (n *Node) generate(ctx context.Context, space string, count uint64) error {
	perm, _, err := n.machine.Space(space)
	if err != nil {
		return err
	}
	ahead := fsm.GenerateAhead(perm.Size())
	_, err = n.proposer.Apply(ctx, &pb.Command{Op: &pb.Command_Generate{
		Generate: &pb.Generate{Keyspace: space, Count: max(count, ahead)}}})
	return err
}

// exhaustedError returns the error for an exhausted key space that could not grow.
func exhaustedError(err error, left, wanted uint64) error {
	switch {
	case errors.Is(err, fsm.ErrKeyspaceExhausted): // it does not grow
		return fmt.Errorf("%w: %d are left, %d were asked for", fsm.ErrKeyspaceExhausted, left, wanted)
	case errors.Is(err, fsm.ErrKeyspacesMeet), errors.Is(err, fsm.ErrInvalidKeyspace), errors.Is(err, ErrUpgrade):
		return fmt.Errorf("%w: %d are left, %d were asked for: %v", fsm.ErrKeyspaceExhausted, left, wanted, err)
	}
	return err
}

// growCommand makes a key space continue with keys that are longer than those of the row.
func growCommand(row *pb.Keyspace) *pb.Command {
	return &pb.Command{Op: &pb.Command_GrowKeyspace{GrowKeyspace: &pb.GrowKeyspace{Keyspace: row.Name, FromLength: row.Length}}}
}

func (n *Node) grow(ctx context.Context, row *pb.Keyspace) error {
	cmd := growCommand(row)
	if err := propose.CheckSupported(n.machine, cmd); err != nil {
		return err
	}
	result, err := n.proposer.Apply(ctx, cmd)
	if err == nil && result.Count > 0 {
		n.log.Warn("all keys are generated: the key space goes on with longer ones", "keyspace", row.Name, "length", result.Keyspace.Length)
	}
	return err
}
