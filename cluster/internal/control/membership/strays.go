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

// This file removes strays. A stray is a node whose join or removal stopped halfway, and that still believes that
// it is a member.
//
// A join and a removal each take two log entries: one for raft's configuration, and one for the state's table of
// nodes. If only one entry is committed, the table lists a node that is not in raft's configuration. If that node
// has no log yet, it simply asks to join again. But if it has a log, it is a stray, and would wait for a leader
// forever.

// A stray is removed after strayChecks checks in a row. Until then, a retry of the request may
// finish the change.
const (
	strayTick   = 5 * time.Second
	strayChecks = 3
)

// RemoveStrays records the removal of strays, so that they exit and say how to join again.
func (m *Manager) RemoveStrays(ctx context.Context) {
	var checks map[string]int // by disk id
	for range pace.Ticks(ctx, strayTick) {
		rows, _ := m.cfg.Machine.Nodes() // none if the node is stopping
		now := map[string]int{}
		for _, row := range rows {
			if !m.isStray(ctx, row) {
				continue
			}

			now[row.DiskId] = checks[row.DiskId] + 1
			if now[row.DiskId] < strayChecks {
				continue
			}
			m.cfg.Log.Warn("removing a node whose removal or join was interrupted", "node", row.Id)
			if err := m.removeStray(ctx, row); err != nil {
				m.cfg.Log.Warn("node not removed", "node", row.Id, "reason", err)
			}
		}

		checks = now
	}
}

func (m *Manager) isStray(ctx context.Context, row *pb.Node) bool {
	id := raft.ServerID(row.Id)
	servers, err := m.cfg.Peers.Servers(peers.All)
	if err != nil || row.Removed || slices.ContainsFunc(servers, func(s raft.Server) bool { return s.ID == id }) {
		return false
	}
	status := m.cfg.Peers.Ask(ctx, raft.Server{ID: id, Address: raft.ServerAddress(row.Cluster)}).Status
	return status.GetDisk() == row.DiskId && status.GetLastLog() > 0
}

// removeStray also bars the node, because an admin may have asked for its removal.
func (m *Manager) removeStray(ctx context.Context, row *pb.Node) error {
	ctx, cancel := context.WithTimeout(ctx, strayTick)
	defer cancel()
	return m.remove(ctx, removal{id: row.Id, disk: row.DiskId, admin: true, stray: true})
}
