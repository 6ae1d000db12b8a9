package membership

import (
	"context"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// maxLookups limits the log entries that one request makes the leader read.
const maxLookups = 4

// DescribeHistory adds to the answer for a node that rejoins what it needs to know whether it has served
// apart from this cluster. Package recovery draws the conclusions.
func (m *Manager) DescribeHistory(ctx context.Context, r *clusterpb.JoinRequest, response *clusterpb.JoinResponse) error {
	if len(r.EntryIndexes) == 0 {
		return nil
	}

	last, err := m.cfg.Logs.LastIndex()
	if err != nil {
		return err
	}

	response.EntryHashes = map[uint64][]byte{}
	for _, index := range r.EntryIndexes[:min(len(r.EntryIndexes), maxLookups)] {
		var entry raft.Log
		if index > last {
			response.EntryHashes[index] = nil
		} else if index > 0 && m.cfg.Logs.GetLog(index, &entry) == nil {
			response.EntryHashes[index] = raftlog.Hash(&entry)
		}
	}

	voters, err := m.cfg.Peers.Poll(ctx, peers.IsVoter)
	for _, voter := range voters {
		if disk := voter.Status.GetDisk(); voter.Err == nil && disk != "" {
			response.RunningVoters = append(response.RunningVoters, disk)
		}
	}
	return err
}
