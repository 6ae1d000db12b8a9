package repair

import (
	"maps"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// members reconstructs the member list of a node whose latest raft configuration may be lost. It starts from the
// newest configuration that is still readable. It then corrects that list with the state machine's table of nodes:
// it adds each node that the table lists as present, and drops each node that the table marks as removed.
//
// A row of the table is ignored if the configuration is newer. For example, if the state has applied the log only
// up to index 50, and the configuration is from entry 60, the configuration wins.
//
// The result may include a node that is not a member, because the table is not updated at the same moment as the
// configuration. A joining node gets its row before it enters the configuration, and a leaving node is marked as
// removed only after it has left the configuration.
type members struct {
	config raft.Configuration
	index  uint64 // of config
	rows   map[string]*pb.Node
	known  map[string]uint64 // by node, the latest index at which its row is known to hold
}

func newMembers(machine *fsm.Machine, metadata raft.SnapshotMeta) (*members, error) {
	m := &members{metadata.Configuration, metadata.ConfigurationIndex, map[string]*pb.Node{}, map[string]uint64{}}
	rows, err := machine.Nodes()
	for _, row := range rows {
		m.rows[row.Id], m.known[row.Id] = row, machine.Applied()
	}
	return m, err
}

// configure records an entry with a configuration.
func (m *members) configure(e *raft.Log) error {
	config, err := raftlog.Configuration(e)
	if err == nil && e.Index >= m.index {
		m.config, m.index = config, e.Index
	}
	return err
}

// read records a command that the state lacks.
func (m *members) read(index uint64, c *pb.Command) {
	row := c.GetPutNode().GetNode()
	if row == nil {
		return
	}
	if old := m.rows[row.Id]; old.GetDiskId() == "" || old.Removed || old.DiskId == row.DiskId { // another disk id is refused
		m.rows[row.Id], m.known[row.Id] = row, index
	}
}

func (m *members) result() (raft.Configuration, map[string]*pb.Node) {
	config := m.config.Clone()
	for _, id := range slices.Sorted(maps.Keys(m.rows)) {
		row := m.rows[id]
		at := slices.IndexFunc(config.Servers, func(s raft.Server) bool { return string(s.ID) == id })
		switch {
		case m.known[id] < m.index:
		case row.Removed && at >= 0:
			config.Servers = slices.Delete(config.Servers, at, at+1)
		case !row.Removed && at < 0:
			server := raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(row.Cluster)}
			if row.NonVoter {
				server.Suffrage = raft.Nonvoter
			}
			config.Servers = append(config.Servers, server)
		}
	}

	return config, m.rows
}
