package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/issuer"
	"github.com/kgs-cluster/kgs/cluster/internal/keybuf"
	"github.com/kgs-cluster/kgs/cluster/internal/propose"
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
			Name: r.Name, Alphabet: r.Space.Alphabet, Length: uint32(r.Space.Length), Prefix: r.Space.Prefix,
			Check: r.Space.Check, CaseInsensitive: r.Space.CaseInsensitive, Blocklist: r.Blocklist, Grow: r.Grow, PermutationKey: secret,
			RequireReceipt: r.RequireReceipt, Redeemable: r.Redeemable,
		}}}})
}

// UpdateKeyspace changes whether a key space grows. "" is the default key space.
func (n *Node) UpdateKeyspace(ctx context.Context, name string, grow *bool, idem *Idempotency) (CreatedKeyspace, error) {
	return n.ChangeKeyspace(ctx, KeyspaceChange{Name: name, Grow: grow}, idem)
}

// ChangeKeyspace changes the settings of a key space that can change.
func (n *Node) ChangeKeyspace(ctx context.Context, c KeyspaceChange, idem *Idempotency) (CreatedKeyspace, error) {
	return n.changeKeyspace(ctx, &pb.Command{Idempotency: idem.command(), Op: &pb.Command_UpdateKeyspace{
		UpdateKeyspace: &pb.UpdateKeyspace{Keyspace: c.Name, Grow: c.Grow, RequireReceipt: c.RequireReceipt, Floor: c.Floor,
			AcceptLostRedemptions: c.AcceptLostRedemptions}}})
}

// changeKeyspace applies cmd and returns the key space. The statistics of its newest length are from the
// command's result, those of older lengths from the current state.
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
		Stats: n.keyspaceStats(append(lengths, r.Keyspace), keybuf.Stats{}), New: r.Count > 0,
		Index: r.Index, Replayed: r.Replayed,
	}, err
}

// Keyspaces returns the statistics of all key spaces.
func (n *Node) Keyspaces(ctx context.Context, l Level) ([]KeyspaceStats, error) {
	if err := n.catchUp(ctx, l); err != nil {
		return nil, err
	}
	rows, err := n.machine.Keyspaces()
	if err != nil {
		return nil, err
	}
	return n.allStats(rows, n.leaderBuffers(ctx)), nil
}

// allStats returns the statistics of the key spaces, in the order of their first rows.
func (n *Node) allStats(rows []*pb.Keyspace, buffers map[string]keybuf.Stats) []KeyspaceStats {
	lengths := map[string][]*pb.Keyspace{}
	for _, row := range rows {
		lengths[row.Name] = append(lengths[row.Name], row)
	}
	stats := make([]KeyspaceStats, 0, len(lengths))
	for _, row := range rows {
		if all := lengths[row.Name]; all[0] == row {
			stats = append(stats, n.keyspaceStats(all, buffers[row.Name]))
		}
	}
	return stats
}

// Keyspace returns the statistics of a key space. "" is the default one.
func (n *Node) Keyspace(ctx context.Context, l Level, name string) (KeyspaceStats, error) {
	if err := n.catchUp(ctx, l); err != nil {
		return KeyspaceStats{}, err
	}
	lengths, err := n.machine.Lengths(name)
	if err != nil {
		return KeyspaceStats{}, err
	}
	return n.keyspaceStats(lengths, n.leaderBuffers(ctx)[lengths[0].Name]), nil
}

// keyspaceStats returns the statistics of the key space with these lengths.
func (n *Node) keyspaceStats(lengths []*pb.Keyspace, b keybuf.Stats) KeyspaceStats {
	row := lengths[len(lengths)-1]
	s := KeyspaceStats{
		Name: row.Name, Alphabet: row.Alphabet, Length: int(row.Length), Prefix: row.Prefix, Check: row.Check, CaseInsensitive: row.CaseInsensitive, RequireReceipt: row.RequireReceipt, Blocked: len(row.Blocklist),
		Buffered: uint64(b.Available), Rate: b.Rate,
	}
	for _, row := range lengths {
		length := LengthStats{Length: int(row.Length), Size: 1, Unused: row.Unused, Used: row.Used}
		for range row.Length {
			length.Size *= uint64(len(row.Alphabet))
		}
		s.Lengths = append(s.Lengths, length)
		s.Size += length.Size
		s.Unused += row.Unused
		s.Used += row.Used
		s.Returned += row.Returned
		s.Lost += row.Lost
		s.Regained += row.Regained
	}
	s.Generated = s.Unused + s.Used
	if codes, err := n.machine.Codes(row.Name); err == nil {
		s.Codes, _ = codes.Space() // an error of the store shows up elsewhere soon enough
	}
	if err := cmp.Or(n.machine.Growth(row), propose.CheckSupported(n.machine, issuer.GrowCommand(row))); err == nil {
		s.Grows = true
	} else if !errors.Is(err, fsm.ErrKeyspaceExhausted) {
		s.GrowthBlocked = err.Error()
	}
	if seconds := float64(s.Size-s.Used) / b.Rate; b.Rate > 0 && seconds < maxForecast.Seconds() {
		s.Exhausted = time.Duration(seconds * float64(time.Second))
	}
	return s
}

// maxForecast limits how far ahead KeyspaceStats.Exhausted looks.
const maxForecast = 100 * 365 * 24 * time.Hour
