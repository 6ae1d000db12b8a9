package members

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/txn"
	"github.com/kgs-cluster/kgs/fsm/internal/txn/txntest"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// execute applies a command as the machine does.
func execute(tx *txn.Txn, c *pb.Command) *pb.Result {
	switch op := c.Op.(type) {
	case *pb.Command_PutNode:
		return Put(tx, op.PutNode)
	case *pb.Command_RemoveNode:
		return Remove(tx, op.RemoveNode)
	case *pb.Command_ReadmitNode:
		return Readmit(tx, op.ReadmitNode)
	}
	RemoveOthers(tx, c.GetRecoverCluster().Node)
	return &pb.Result{}
}

func put(id, disk, address string) *pb.Command {
	return &pb.Command{Op: &pb.Command_PutNode{PutNode: &pb.PutNode{Node: &pb.Node{
		Id:     id,
		DiskId: disk,
		Http:   address,
	}}}}
}

func remove(id string, barred bool) *pb.Command {
	return &pb.Command{Op: &pb.Command_RemoveNode{RemoveNode: &pb.RemoveNode{Id: id, Barred: barred}}}
}

func readmit(id string) *pb.Command {
	return &pb.Command{Op: &pb.Command_ReadmitNode{ReadmitNode: &pb.ReadmitNode{Id: id}}}
}

func recovery(id, disk string) *pb.Command {
	return &pb.Command{Op: &pb.Command_RecoverCluster{RecoverCluster: &pb.RecoverCluster{Node: &pb.Node{Id: id, DiskId: disk}}}}
}

func TestAnIDBelongsToOneDataDirectory(t *testing.T) {
	log := txntest.New(t)
	for _, step := range []struct {
		command *pb.Command
		want    pb.Code
	}{
		{put("", "a", ""), pb.Code_INVALID},
		{remove("n", false), pb.Code_NODE_NOT_FOUND},
		{remove("", true), pb.Code_NODE_NOT_FOUND},
		{readmit("n"), pb.Code_NODE_NOT_FOUND},
		{put("n", "a", "here"), pb.Code_OK},
		{put("n", "a", "moved"), pb.Code_OK},
		{put("n", "b", ""), pb.Code_NODE_CONFLICT},
		{remove("n", false), pb.Code_OK},
		{remove("n", false), pb.Code_NODE_NOT_FOUND},
		{put("n", "a", ""), pb.Code_NODE_CONFLICT},
		{put("n", "b", ""), pb.Code_OK}, // its data directory was emptied
		{remove("unseen", true), pb.Code_OK},
		{put("unseen", "c", ""), pb.Code_NODE_BARRED},
		{readmit("unseen"), pb.Code_OK},
		{put("unseen", "c", ""), pb.Code_OK},
	} {
		log.Expect(step.want, func() *pb.Result { return execute(&log.Tx, step.command) })
	}
}

// The membership derived from the log is equal to the table's: for every row that a node can have, and every command.
func TestAfterIsTheTablesRow(t *testing.T) {
	rows := []*pb.Node{nil, {Id: "n", DiskId: "a"}, {
		Id:      "n",
		DiskId:  "a",
		Removed: true,
	}, {
		Id:      "n",
		DiskId:  "a",
		Removed: true,
		Barred:  true,
	},
		{Id: "n", Removed: true}, {Id: "n", Removed: true, Barred: true}}
	log := txntest.New(t)
	for _, before := range rows {
		for _, id := range []string{"n", "other"} {
			for _, c := range []*pb.Command{put(id, "a", "moved"), put(id, "b", ""), remove(id, false), remove(id, true), readmit(id), recovery(id, "b")} {
				log.Apply(func() {
					log.Tx.Batch.Delete(store.Nodes, []byte("n"))
					if before != nil {
						log.Tx.Put(store.Nodes, []byte("n"), before)
					}
					execute(&log.Tx, c)
					if got, want := After("n", before, c), nodeRow(&log.Tx, "n"); !proto.Equal(got, want) {
						t.Errorf("%v after %v: got %v, the table has %v", before, c, got, want)
					}
				})
			}
		}
	}
}
