package codec

import (
	"math/rand/v2"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

func TestRowsDecodeLikeProto(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	for range 2000 {
		var want, got pb.Link
		fill(r, want.ProtoReflect(), 2)
		row, _ := proto.Marshal(&want)
		if err := DecodeLink(row, &got); err != nil ||
			!proto.Equal(&got, &want) ||
			IsLiveLink(row) != (want.DeletedAt == 0) {
			t.Fatalf("got %v, %v, live: %v\nwant %v", &got, err, IsLiveLink(row), &want)
		}
	}
}

func BenchmarkDecodeLink(b *testing.B) {
	row, _ := proto.Marshal(&pb.Link{Url: "https://www.example.org/articles/2026/why-keys-collide.html", CreatedAt: 1798000000000})
	for name, decode := range map[string]func([]byte, *pb.Link) error{
		"codec": DecodeLink,
		"proto": func(row []byte, link *pb.Link) error { return proto.Unmarshal(row, link) },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				_ = decode(row, &pb.Link{})
			}
		})
	}
}
