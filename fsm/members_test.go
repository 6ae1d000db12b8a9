package fsm

import (
	"bytes"
	"errors"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestInitClusterGivesIdentityOnce(t *testing.T) {
	d := emptyDriver(t)
	defer d.close()
	check.Equal(t, d.m.ClusterID(), "")
	if _, _, err := d.m.Space(""); !errors.Is(err, ErrKeyspaceNotFound) {
		t.Fatalf("got %v, want ErrKeyspaceNotFound", err)
	}
	d.ok(cmd(testInit()))
	check.Equal(t, d.m.ClusterID(), "test")
	check.Equal(t, string(d.m.ReceiptSecret()), string(testSecret))
	spaces, err := d.m.Keyspaces()
	check.NoError(t, err)
	for i, s := range spaces {
		check.Equal(t, s.Name, []string{digits, hex, wide}[i])
		check.Equal(t, s.Id, uint32(i+1))
		check.Equal(t, s.CreatedAt, d.now)
	}
	check.Equal(t, len(spaces), 3)

	before := d.digest()
	second := testInit()
	second.ClusterId, second.ReceiptSecret = "other", bytes.Repeat([]byte{8}, 32)
	second.Keyspaces[0].Name = "another"
	d.ok(cmd(second))
	if d.digest() != before {
		t.Fatal("a second InitCluster changed the state")
	}
	d.reopen()
	check.Equal(t, d.m.ClusterID(), "test")
	check.Equal(t, d.perm(hex).Size(), uint64(16*16*16*16*16*16))
}

func TestInitClusterTakesNoCountersFromTheProposer(t *testing.T) {
	d := emptyDriver(t)
	defer d.close()
	op := testInit()
	op.Keyspaces[0].HighWaterMark = 9
	op.Keyspaces[0].Unused = 5
	op.Keyspaces[0].Used = 2
	d.ok(cmd(op))
	d.checkCounters(digits)
	check.Equal(t, d.keyspace(digits).HighWaterMark, uint64(0))
}

// A malformed command in the log must not stop every node for good.
func TestMalformedCommandsAreRefused(t *testing.T) {
	change := func(edit func(*pb.InitCluster)) *pb.Command {
		op := testInit()
		edit(op)
		return cmd(op)
	}
	for name, c := range map[string]*pb.Command{
		"no cluster id":     change(func(op *pb.InitCluster) { op.ClusterId = "" }),
		"no secret":         change(func(op *pb.InitCluster) { op.ReceiptSecret = nil }),
		"bad alphabet":      change(func(op *pb.InitCluster) { op.Keyspaces[2].Alphabet = "a" }),
		"bad cipher key":    change(func(op *pb.InitCluster) { op.Keyspaces[2].PermutationKey = nil }),
		"same name twice":   change(func(op *pb.InitCluster) { op.Keyspaces[2].Name = digits }),
		"link without link": cmd(&pb.CreateLink{Alias: "a"}),
		"node without node": cmd(&pb.PutNode{}),
		"node without id":   cmd(&pb.PutNode{Node: &pb.Node{DiskId: "d"}}),
	} {
		t.Run(name, func(t *testing.T) {
			d := emptyDriver(t)
			defer d.close()
			d.refused(pb.Code_INVALID, c)
			check.Equal(t, d.m.ClusterID(), "")
			d.ok(cmd(testInit()))
		})
	}
}

func TestNodeIdentity(t *testing.T) {
	d := newDriver(t)
	put := func(id, disk, http string) *pb.Command {
		return cmd(&pb.PutNode{Node: &pb.Node{Id: id, DiskId: disk, Http: http}})
	}
	remove := func(id string) *pb.Command { return cmd(&pb.RemoveNode{Id: id}) }

	d.refused(pb.Code_NODE_NOT_FOUND, remove("n2"))
	d.ok(put("n1", "disk1", "a"))
	d.ok(put("n2", "disk2", "b"))
	d.ok(put("n2", "disk2", "moved"))
	d.refused(pb.Code_NODE_CONFLICT, put("n2", "disk3", "b"))
	d.ok(remove("n2"))
	d.refused(pb.Code_NODE_NOT_FOUND, remove("n2"))
	d.refused(pb.Code_NODE_CONFLICT, put("n2", "disk2", "b"))

	nodes, err := d.m.Nodes()
	check.NoError(t, err)
	check.Equal(t, len(nodes), 1)
	check.Equal(t, nodes[0].Id, "n1")
	gone, err := d.m.Node("n2")
	check.NoError(t, err)
	if want := (&pb.Node{Id: "n2", DiskId: "disk2", Http: "moved", Removed: true}); !proto.Equal(gone, want) {
		t.Fatalf("got %v, want %v", gone, want)
	}
	if none, err := d.m.Node("n9"); none != nil || err != nil {
		t.Fatalf("got %v, %v; want nil and no error", none, err)
	}
	d.ok(put("n2", "disk3", "b")) // it can join again after its data directory was emptied
	nodes, err = d.m.Nodes()
	check.NoError(t, err)
	check.Equal(t, len(nodes), 2)
}

// A node that an admin removed stays out until an admin readmits it: across a restart, a restore and a recovery, and
// in another cluster that restores the backup.
func TestABarredNodeStaysOut(t *testing.T) {
	d := newDriver(t)
	node := func(disk string) *pb.Command {
		return cmd(&pb.PutNode{Node: &pb.Node{Id: "n4", DiskId: disk}})
	}
	bar, readmit := cmd(&pb.RemoveNode{Id: "n4", Barred: true}), cmd(&pb.ReadmitNode{Id: "n4"})
	d.refused(pb.Code_NODE_NOT_FOUND, readmit)
	d.ok(node("a"))
	d.ok(cmd(&pb.RemoveNode{Id: "n4"})) // it was dead
	d.ok(bar)
	d.refused(pb.Code_NODE_NOT_FOUND, bar)
	d.refused(pb.Code_NODE_BARRED, node("b"))
	d.reopen()
	d.refused(pb.Code_NODE_BARRED, node("b"))
	file := d.backup()
	d.restored(file, 0)
	d.refused(pb.Code_NODE_BARRED, node("b"))
	d.ok(cmd(&pb.RecoverCluster{Node: &pb.Node{Id: "n1", DiskId: "x"}, Version: Version}))
	d.refused(pb.Code_NODE_BARRED, node("b"))
	d.ok(readmit)
	d.ok(readmit)
	d.refused(pb.Code_NODE_CONFLICT, node("a"))
	d.ok(node("b"))
	d.restored(file, 0) // the cluster knows the node, and the backup is older
	d.ok(node("b"))

	other := elsewhere(t)
	other.restored(file, 500_000)
	other.refused(pb.Code_NODE_BARRED, node("b"))
	other.ok(readmit)
	other.ok(node("b"))
}
