package fsm

import (
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/admin/members"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// NodeAfter returns what Node would return after cmd is applied, given what it returned before.
// It is used to determine the members from log entries that are not applied yet.
func NodeAfter(id string, row *pb.Node, cmd *pb.Command) *pb.Node { return members.After(id, row, cmd) }

// Nodes returns the rows of all nodes that have not been removed.
func (m *Machine) Nodes() ([]*pb.Node, error) {
	var rows []*pb.Node
	err := schema.ScanRows(m.db, store.Nodes, func(_ []byte, row *pb.Node) error {
		if !row.Removed {
			rows = append(rows, row)
		}
		return nil
	})
	return rows, err
}

// Node returns the row of a node, even if it was removed, or nil if there is none.
func (m *Machine) Node(id string) (*pb.Node, error) {
	value, ok, err := m.db.Get(store.Nodes, []byte(id))
	if err != nil || !ok {
		return nil, err
	}
	row := &pb.Node{}
	return row, proto.Unmarshal(value, row)
}
