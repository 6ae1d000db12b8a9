package cluster

import (
	"context"
	"crypto/rand"
	"errors"

	"github.com/kgs-cluster/kgs/cluster/internal/core/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/core/keyrequests"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// CreateKeyspace adds a key space. If one with the same definition exists, it returns that one.
func (n *Node) CreateKeyspace(ctx context.Context, r KeyspaceRequest, idem *Idempotency) (CreatedKeyspace, error) {
	secret := make([]byte, keyspace.CipherKeySize)
	rand.Read(secret)
	return n.changeKeyspace(ctx, &pb.Command{Idempotency: idem.command(), Op: &pb.Command_CreateKeyspace{
		CreateKeyspace: &pb.CreateKeyspace{Floor: r.Floor, Keyspace: &pb.Keyspace{
			Name:            r.Name,
			Alphabet:        r.Space.Alphabet,
			Length:          uint32(r.Space.Length),
			Prefix:          r.Space.Prefix,
			Check:           r.Space.Check,
			CaseInsensitive: r.Space.CaseInsensitive,
			Blocklist:       r.Blocklist,
			Grow:            r.Grow,
			PermutationKey:  secret,
			RequireReceipt:  r.RequireReceipt,
			Redeemable:      r.Redeemable,
			Restricted:      r.Restricted,
			Standalone:      r.Standalone,
		}}}})
}

// UpdateKeyspace changes whether a key space grows. "" is the default key space.
func (n *Node) UpdateKeyspace(ctx context.Context, name string, grow *bool, idem *Idempotency) (CreatedKeyspace, error) {
	return n.ChangeKeyspace(ctx, KeyspaceChange{Name: name, Grow: grow}, idem)
}

// ChangeKeyspace changes the settings of a key space that can change.
func (n *Node) ChangeKeyspace(ctx context.Context, c KeyspaceChange, idem *Idempotency) (CreatedKeyspace, error) {
	return n.changeKeyspace(ctx, &pb.Command{Idempotency: idem.command(), Op: &pb.Command_UpdateKeyspace{
		UpdateKeyspace: &pb.UpdateKeyspace{
			Keyspace:              c.Name,
			Grow:                  c.Grow,
			RequireReceipt:        c.RequireReceipt,
			Floor:                 c.Floor,
			AcceptLostRedemptions: c.AcceptLostRedemptions,
			Restricted:            c.Restricted,
		}}})
}

// changeKeyspace applies cmd and returns the key space. The statistics of its newest length are
// from the command's result, those of older lengths from the current state.
func (n *Node) changeKeyspace(ctx context.Context, cmd *pb.Command) (CreatedKeyspace, error) {
	r, err := n.writes.WriteOne(ctx, cmd)
	if err != nil {
		return CreatedKeyspace{}, err
	}

	rows, err := n.machine.Lengths(r.Keyspace.Name)
	if errors.Is(err, fsm.ErrKeyspaceNotFound) { // a restore has removed it since
		err = nil
	}

	var lengths []*pb.Keyspace
	for _, row := range rows {
		if row.Length < r.Keyspace.Length {
			lengths = append(lengths, row)
		}
	}

	return CreatedKeyspace{
		Stats:    keyrequests.Usage(n.machine, append(lengths, r.Keyspace), keybuf.Stats{}, n.cfg.Now()),
		New:      r.Count > 0,
		Index:    r.Index,
		Replayed: r.Replayed,
	}, err
}

// Keyspaces returns the statistics of all key spaces.
func (n *Node) Keyspaces(ctx context.Context, l Level) ([]KeyspaceStats, error) {
	buffers := keyrequests.LeaderBuffers(ctx, n.router.Current(), n.peers)
	if err := n.catchUp(ctx, l); err != nil {
		return nil, err
	}
	rows, err := n.machine.Keyspaces()
	if err != nil {
		return nil, err
	}
	return keyrequests.Usages(n.machine, rows, buffers, n.cfg.Now()), nil
}

// Keyspace returns the statistics of a key space. "" is the default one.
func (n *Node) Keyspace(ctx context.Context, l Level, name string) (KeyspaceStats, error) {
	buffers := keyrequests.LeaderBuffers(ctx, n.router.Current(), n.peers)
	if err := n.catchUp(ctx, l); err != nil {
		return KeyspaceStats{}, err
	}
	lengths, err := n.machine.Lengths(name)
	if err != nil {
		return KeyspaceStats{}, err
	}
	return keyrequests.Usage(n.machine, lengths, buffers[lengths[0].Name], n.cfg.Now()), nil
}
