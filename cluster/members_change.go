package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/failure"
	"github.com/kgs-cluster/kgs/fsm"
)

// The leader checks and makes one change of the members at a time: two removals that each leave a healthy
// majority may together leave none. It makes the change only in the term in which it was checked, because
// another leader may have made changes in between. (Raft could compare the index of the last configuration,
// but GetConfiguration does not return it.)

// changeMembers makes the change that check returns; nil means none. Once begun, the change continues even
// if ctx ends, and no other one begins until raft has answered. Raft would not accept it anyway.
func (n *Node) changeMembers(ctx context.Context, check func() (change func(term uint64) error, err error)) error {
	if n.changing.Lock(ctx) != nil {
		return fmt.Errorf("%w: another change of the members is under way", ErrBusy)
	}
	var change func(uint64) error
	term, err := n.lead.Leading()
	if _, spent := n.dir.Disk.Fullness(); err == nil && spent { // if the change could not be written, this node would end
		err = cmp.Or(n.disks.current().refusal, ErrNotLeader)
	}
	if err == nil {
		change, err = check()
	}
	if ctx.Err() != nil { // a member may not have answered because it was asked too late
		err = fmt.Errorf("%w: the members could not be checked in time", ErrBusy)
	}
	if err != nil || change == nil {
		n.changing.Unlock()
		return err
	}
	done := make(chan error, 1)
	go func() {
		err := change(term)
		n.changing.Unlock()
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fsm.ErrOutcomeUnknown
	}
}

// reconfigure changes raft's configuration. It returns once a majority has committed the change, or when this
// node no longer leads.
func (n *Node) reconfigure(term uint64, ask func() raft.IndexFuture) error {
	if now, err := n.lead.Leading(); err != nil || now != term {
		return ErrNotLeader
	}
	var change raft.IndexFuture
	err := n.futures.AwaitUntil(n.ctx, func() raft.Future { change = ask(); return change })
	if err == nil {
		return nil
	}
	if errors.Is(err, context.Canceled) || change != nil && change.Index() != 0 {
		return fsm.ErrOutcomeUnknown // it is in the log, or raft may still append it
	}
	refused := failure.FromRaft(err)
	switch {
	case errors.Is(err, raft.ErrRaftShutdown):
		return ErrStopped
	case errors.Is(refused, fsm.ErrOutcomeUnknown): // raft considers the change invalid
		return fmt.Errorf("%w: %v", ErrRefused, err)
	}
	return refused
}
