package membership

import (
	"context"
	"errors"
	"fmt"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/forward"
	"github.com/kgs-cluster/kgs/cluster/internal/core/reads"
	"github.com/kgs-cluster/kgs/cluster/internal/core/writes"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
	"github.com/kgs-cluster/kgs/fsm"
)

// Client asks the leader for changes on behalf of an admin or of a joining node. It runs on any
// member.
type Client struct {
	Local      *Manager
	Router     *forward.Router
	Reads      reads.Waiter
	Writes     writes.Committer
	CheckToken func(ctx context.Context) error // changes of members carry no token to the leader
}

// Add adds a node for an admin, and readmits it if it is barred.
func (c *Client) Add(ctx context.Context, r *clusterpb.JoinRequest) error {
	if err := validateJoin(r); err != nil {
		return err
	}
	if err := c.Reads.CatchUp(ctx); err != nil {
		return err
	}

	if err := c.Local.checkAdmission(r); err != nil {
		return err
	}

	barred, err := c.Local.needsReadmission(ctx, r)
	if barred {
		err = c.Readmit(ctx, r.Id)
	}
	if err != nil {
		return err
	}

	_, err = c.Join(ctx, mux.Identity{}, r)
	return err
}

// Readmit lifts the ban on an id.
func (c *Client) Readmit(ctx context.Context, id string) error {
	_, err := c.Writes.WriteOne(ctx, readmission(id))
	return err
}

// Remove removes a node for an admin.
func (c *Client) Remove(ctx context.Context, id string, force bool) error {
	return c.changeAtLeader(ctx, func(ctx context.Context, to forward.Ref, tried bool) error {
		err := to.Change(ctx, peers.MethodRemove, &clusterpb.RemoveRequest{Id: id, Force: force}, &clusterpb.RemoveResponse{})
		if tried && errors.Is(err, failure.ErrUnknownNode) {
			return c.confirmRemoval(ctx, id, err)
		}
		return err
	})
}

// Transfer has the leader transfer leadership to the node with the given id, or to any voter if the id is "".
func (c *Client) Transfer(ctx context.Context, to string) error {
	asked := "" // the leader that may already have transferred leadership, but whose answer was lost
	return c.changeAtLeader(ctx, func(ctx context.Context, at forward.Ref, _ bool) error {
		if to == "" && asked != "" && asked != at.ID {
			return nil // it has: if asked again, the new leader would transfer it further
		}
		err := at.Change(ctx, peers.MethodTransfer, &clusterpb.TransferRequest{To: to}, &clusterpb.TransferResponse{})
		if asked == at.ID && errors.Is(err, failure.ErrRefused) {
			return fsm.ErrOutcomeUnknown // the earlier attempt may be the reason for the refusal
		}
		if failure.MaybeDone(err) {
			asked = at.ID
		}
		return err
	})
}

// confirmRemoval returns nil if an earlier attempt has removed the node, and notFound if it never
// existed. A node that cannot catch up does not know which.
func (c *Client) confirmRemoval(ctx context.Context, id string, notFound error) error {
	if c.Reads.CatchUp(ctx) != nil {
		return fsm.ErrOutcomeUnknown
	}
	switch row, err := c.Local.cfg.Machine.Node(id); {
	case err != nil:
		return fsm.ErrOutcomeUnknown
	case row == nil:
		return notFound
	}
	return nil // it may have joined again since
}

// changeAtLeader attempts a change at the leader, and retries it. tried tells attempt that an
// earlier attempt may have succeeded.
func (c *Client) changeAtLeader(ctx context.Context, attempt func(ctx context.Context, to forward.Ref, tried bool) error) error {
	if err := c.CheckToken(ctx); err != nil {
		return err
	}
	tried := false
	return c.Router.Retry(ctx, func(ctx context.Context, to forward.Ref) error {
		err := attempt(ctx, to, tried)
		if tried && errors.Is(err, failure.ErrBusy) {
			return fsm.ErrOutcomeUnknown // possibly busy with the earlier attempt
		}
		tried = tried || failure.MaybeDone(err)
		return err
	})
}

// Join forwards a join to the leader, because the joining node may ask any member.
func (c *Client) Join(ctx context.Context, _ mux.Identity, r *clusterpb.JoinRequest) (*clusterpb.JoinResponse, error) {
	if err := validateJoin(r); err != nil {
		return nil, err
	}
	if err := c.Local.checkAdmission(r); err != nil {
		return nil, err
	}

	if r.Listens && r.Id == c.Router.Current().ID { // the leader cannot tell whether others reach its new address
		if err := c.Local.probeJoiner(ctx, r); err != nil {
			return nil, err
		}
	}

	// The leader need not burn the keys too.
	report := &clusterpb.BurnRequest{Floors: r.Floors, Keys: r.Keys, Codes: r.Codes, Leases: r.Leases, Exclusions: r.Exclusions}
	r.Floors = nil
	r.Keys = nil
	r.Codes = nil
	r.Leases = nil
	r.Exclusions = nil

	response := &clusterpb.JoinResponse{}
	err := c.changeAtLeader(ctx, func(ctx context.Context, to forward.Ref, _ bool) error {
		return to.Change(ctx, peers.MethodJoin, r, response)
	})
	if err != nil {
		return response, err
	}

	response.Burn, err = c.answerReport(ctx, mux.Identity{NodeID: r.Id, DiskID: r.Replaces}, report)
	return response, err
}

func validateJoin(r *clusterpb.JoinRequest) error {
	if !peers.ValidID(r.Id) {
		return fmt.Errorf("%w: node id %q: use 1 to 63 letters, digits, dots, dashes or underscores", failure.ErrRefused, r.Id)
	}
	if err := peers.CheckAddr(r.Cluster); err != nil {
		return fmt.Errorf("%w: cluster address %q: %v", failure.ErrRefused, r.Cluster, err)
	}
	return nil
}
