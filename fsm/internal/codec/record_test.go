package codec

import (
	"math/rand/v2"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func appendedByProto(m proto.Message) []byte {
	return check.Must(proto.MarshalOptions{Deterministic: true}.MarshalAppend([]byte("before"), m))
}

func TestAppendRecord(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	for range 2000 {
		record := &pb.IdempotencyRecord{}
		fill(r, record.ProtoReflect(), 2)

		check.DeepEqual(t, AppendRecord([]byte("before"), record), appendedByProto(record))
	}
}

func TestAppendCreated(t *testing.T) {
	r := rand.New(rand.NewPCG(9, 10))
	for range 2000 {
		result := &pb.Result{Link: &pb.Link{}}
		fill(r, result.ProtoReflect(), 2)
		kept := &pb.Result{
			Index: result.Index,
			Term:  result.Term,
			Key:   result.Key,
			Link:  &pb.Link{CreatedAt: result.Link.CreatedAt},
		}

		check.DeepEqual(t, AppendCreated([]byte("before"), result), appendedByProto(kept))
	}
}

func TestTwoPartsOfAnIdempotencyKeyAreMerged(t *testing.T) {
	create := &pb.Command_CreateLink{CreateLink: &pb.CreateLink{}}
	first := check.Must(proto.Marshal(&pb.Command{Idempotency: &pb.IdempotencyKey{Key: "a"}, Op: create}))
	second := check.Must(proto.Marshal(&pb.Command{Idempotency: &pb.IdempotencyKey{Fingerprint: []byte{1}}}))

	decodesLikeProto(t, appendBytes(nil, 4, append(first, second...)))
}
