package identity

import (
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

func TestOnlyCommandsAboutNodesAreDecoded(t *testing.T) {
	link := &pb.Command{Token: "t", Op: &pb.Command_CreateLink{CreateLink: &pb.CreateLink{Link: &pb.Link{Url: "https://a.example/"}}}}
	want := []*pb.Command{
		{Token: "t", Op: &pb.Command_PutNode{PutNode: &pb.PutNode{Node: &pb.Node{Id: "n1"}}}},
		{Op: &pb.Command_RemoveNode{RemoveNode: &pb.RemoveNode{Id: "n2"}}},
		{Op: &pb.Command_ReadmitNode{ReadmitNode: &pb.ReadmitNode{Id: "n2"}}},
		{Op: &pb.Command_RecoverCluster{RecoverCluster: &pb.RecoverCluster{}}},
	}
	links := slices.Repeat([]*pb.Command{link}, 1000)
	entry, err := proto.Marshal(&pb.Entry{
		Time:       1,
		Node:       "n1",
		CheckIndex: 7,
		Commands:   slices.Concat(want[:2], links, want[2:]),
	})
	if err != nil {
		t.Fatal(err)
	}
	if got := nodeCommands(entry); !slices.EqualFunc(got, want, func(a, b *pb.Command) bool {
		return proto.Equal(a, b)
	}) {
		t.Errorf("got %v, want %v", got, want)
	}
	if allocs := testing.AllocsPerRun(1, func() { nodeCommands(entry) }); allocs > 100 {
		t.Errorf("%v allocations for %d links; want at most 100", allocs, len(links))
	}
	if got := nodeCommands(entry[:len(entry)/2]); len(got) != 2 {
		t.Errorf("half an entry has %v, want exactly 2", got)
	}
}
