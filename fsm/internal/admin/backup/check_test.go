package backup

import (
	"bytes"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/burn"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A backup with lengths that do not follow each other is rejected.
func TestCheckLengths(t *testing.T) {
	for name, edit := range map[string]func(first, next *pb.Keyspace){
		"":                    func(_, _ *pb.Keyspace) {},
		"another length":      func(_, next *pb.Keyspace) { next.Length++ },
		"another alphabet":    func(_, next *pb.Keyspace) { next.Alphabet = "9876543210" },
		"another permutation": func(first, next *pb.Keyspace) { next.PermutationKey = first.PermutationKey },
		"ungenerated keys":    func(first, _ *pb.Keyspace) { first.HighWaterMark-- },
	} {
		key := bytes.Repeat([]byte{1}, 32)
		first := &pb.Keyspace{
			Id:             1,
			Name:           "default",
			Alphabet:       "0123456789",
			Length:         6,
			PermutationKey: key,
			HighWaterMark:  1_000_000,
		}
		other := &pb.Keyspace{Id: 2, Name: "other", Alphabet: "abcdefghij", Length: 6, PermutationKey: key}
		next, _ := burn.NextTier(first, nil, nil)
		next.Id = 3
		edit(first, next)
		c := newChecker(&pb.BackupHeader{NextKeyspace: 9})
		for _, row := range []*pb.Keyspace{first, other, next} {
			value, _ := proto.Marshal(row)
			if err := c.keyspace(schema.SpaceKey(row.Id), value); (err != nil) != (row == next && name != "") {
				t.Errorf("with %q, row %d: %v", name, row.Id, err)
			}
		}
	}
}
