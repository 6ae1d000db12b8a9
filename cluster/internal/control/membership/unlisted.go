package membership

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// This file adds missing members to the table of nodes. A row can be missing in a cluster that release 0.11.0 or
// earlier formed. If an initial node did not answer at that time, the cluster got no row for it, and expected the
// node to register itself later. But a node that only accepts connections, and cannot open any, votes without ever
// registering. Without the row, the cluster does not know the node's disk id, and would accept any data directory
// as that node, even an empty one.

// unlistedTick is how often the leader looks for members without a row.
const unlistedTick = time.Second

// RecordUnlisted writes a row for each member that has none, with the disk id from the member's answer.
func (m *Manager) RecordUnlisted(ctx context.Context) {
	for range pace.Ticks(ctx, unlistedTick) {
		unlisted, err := m.cfg.Peers.Servers(m.isUnlisted)
		if err == nil && len(unlisted) == 0 {
			return // every later member gets its row first
		}

		for _, member := range m.cfg.Peers.AskAll(ctx, unlisted) {
			if member.Status.GetDisk() == "" {
				continue
			}
			if err := m.record(ctx, member); err != nil {
				m.cfg.Log.Debug("member not recorded", "node", member.ID, "reason", err)
			}
		}
	}
}

func (m *Manager) isUnlisted(s raft.Server) bool {
	row, err := m.cfg.Machine.Node(string(s.ID))
	return err != nil || row == nil
}

// record writes the row of a member, unless it has been removed or has registered meanwhile.
func (m *Manager) record(ctx context.Context, member peers.Member) error {
	row := &pb.Node{
		Id:      string(member.ID),
		DiskId:  member.Status.Disk,
		Http:    member.Status.Http,
		Cluster: string(member.Address),
	}

	return m.changeAlone(ctx, func() (func(uint64) error, error) {
		unlisted, err := m.cfg.Peers.Servers(m.isUnlisted)
		if err != nil || !slices.Contains(unlisted, member.Server) {
			return nil, err
		}

		return func(uint64) error {
			_, err := m.cfg.Proposer.SubmitOwn(m.ctx, putNode(row))
			return err
		}, nil
	})
}
