package fsm

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/refusal"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// initCluster sets the cluster's identity. If the cluster already has one, it changes nothing.
func (m *Machine) initCluster(op *pb.InitCluster) *pb.Result {
	if m.tx.State.ClusterId != "" {
		return &pb.Result{}
	}
	if op.ClusterId == "" || len(op.ReceiptSecret) == 0 {
		return refusal.New(pb.Code_INVALID, "a cluster needs an id and a secret for receipts")
	}
	spaces := make([]*space, len(op.Keyspaces))
	for i, given := range op.Keyspaces {
		row := &pb.Keyspace{
			Name: given.Name, Alphabet: given.Alphabet, Length: given.Length, Prefix: given.Prefix, Check: given.Check,
			PermutationKey: given.PermutationKey, Id: m.tx.State.NextKeyspace + uint32(i), CreatedAt: m.tx.State.Clock,
		}
		s, err := newSpace(row)
		if err != nil {
			return refusal.New(pb.Code_INVALID, "%v", err)
		}
		if slices.ContainsFunc(spaces[:i], func(other *space) bool { return other.row.Name == row.Name }) {
			return refusal.New(pb.Code_INVALID, "two key spaces are called %q", row.Name)
		}
		s.dirty = true
		spaces[i] = s
	}
	m.tx.State.ClusterId, m.tx.State.ReceiptSecret = op.ClusterId, op.ReceiptSecret
	m.tx.State.NextKeyspace += uint32(len(spaces))
	m.setSpaces(spaces)
	m.tx.Unpublished = true
	return &pb.Result{}
}

// putNode records a node's addresses. A node id is tied to one data directory until the node is removed: a
// node with an emptied directory has lost the votes and log entries that it acknowledged.
func (m *Machine) putNode(op *pb.PutNode) (*pb.Result, error) {
	if op.Node.GetId() == "" {
		return refusal.New(pb.Code_INVALID, "a node needs an id"), nil
	}
	old, err := m.nodeRow(op.Node.Id)
	if err != nil {
		return nil, err
	}
	if conflict := nodeConflict(old, op.Node); conflict != "" {
		return refusal.New(pb.Code_NODE_CONFLICT, "%s", conflict), nil
	}
	if old.GetBarred() {
		return refusal.New(pb.Code_NODE_BARRED, "%s", op.Node.Id), nil
	}
	m.tx.Put(store.Nodes, []byte(op.Node.Id), op.Node)
	return &pb.Result{}, nil
}

func (m *Machine) removeNode(op *pb.RemoveNode) (*pb.Result, error) {
	old, err := m.nodeRow(op.Id)
	if err != nil {
		return nil, err
	}
	node := removedNode(old, op)
	if node == old {
		return refusal.New(pb.Code_NODE_NOT_FOUND, "%s", op.Id), nil
	}
	m.tx.Put(store.Nodes, []byte(op.Id), node)
	m.tx.Unpublished = true // see Revision
	return &pb.Result{}, nil
}

// removedNode returns the row of a node after its removal, or old if nothing changes. A node without a row can be
// barred, too, because it may not have registered yet.
func removedNode(old *pb.Node, op *pb.RemoveNode) *pb.Node {
	switch {
	case op.Barred && old == nil && op.Id != "":
		return &pb.Node{Id: op.Id, Removed: true, Barred: true}
	case old == nil, old.Removed && (old.Barred || !op.Barred):
		return old
	}
	node := proto.CloneOf(old)
	node.Removed, node.Barred = true, op.Barred
	return node
}

// readmitNode lets a barred node join again. It changes nothing if the node is not barred, so it can be repeated.
func (m *Machine) readmitNode(op *pb.ReadmitNode) (*pb.Result, error) {
	node, err := m.nodeRow(op.Id)
	if err != nil {
		return nil, err
	}
	if node == nil {
		return refusal.New(pb.Code_NODE_NOT_FOUND, "%s", op.Id), nil
	}
	if node.Barred {
		node.Barred = false
		m.tx.Put(store.Nodes, []byte(op.Id), node)
		m.tx.Unpublished = true // see Revision
	}
	return &pb.Result{}, nil
}

// nodeRow returns the row of a node, or nil.
func (m *Machine) nodeRow(id string) (*pb.Node, error) {
	row := &pb.Node{}
	if found, err := m.tx.Get(store.Nodes, []byte(id), row); err != nil || !found {
		return nil, err
	}
	return row, nil
}

// nodeConflict returns the reason why a row may not replace the old one, or "".
func nodeConflict(old, row *pb.Node) string {
	switch {
	case old != nil && !old.Removed && old.DiskId != row.DiskId:
		return row.Id + " is a member with another data directory; remove it first"
	case old != nil && old.Removed && old.DiskId == row.DiskId:
		return row.Id + " was removed; empty its data directory before it joins again"
	}
	return ""
}

// NodeAfter returns what Node would return after cmd is applied, given what it returned before. It is used to
// determine the members from log entries that are not applied yet.
func NodeAfter(id string, row *pb.Node, cmd *pb.Command) *pb.Node {
	if to := cmd.GetPutNode().GetNode(); to.GetId() == id && nodeConflict(row, to) == "" && !row.GetBarred() {
		return to
	}
	if op := cmd.GetRemoveNode(); op != nil && op.Id == id {
		return removedNode(row, op)
	}
	if cmd.GetReadmitNode().GetId() == id && row.GetBarred() {
		row = proto.CloneOf(row)
		row.Barred = false
	}
	recovered := cmd.GetRecoverCluster().GetNode()
	if recovered.GetId() == id {
		return recovered
	}
	if row != nil && recovered.GetId() != "" {
		row = proto.CloneOf(row)
		row.Removed = true
	}
	return row
}
