package codec

import (
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// AppendLink appends the deterministic encoding of a link, whose texts must be valid UTF-8. The
// bytes enter the hash chain, so they must equal those of every other build.
func AppendLink(b []byte, link *pb.Link) ([]byte, error) {
	if len(link.Rules) > 0 ||
		link.Paused ||
		link.Creator != nil ||
		link.UpdatedBy != "" ||
		len(link.ProtoReflect().GetUnknown()) > 0 {
		return proto.MarshalOptions{Deterministic: true}.MarshalAppend(b, link)
	}

	b = appendText(b, 1, link.Url)
	b = appendNumber(b, 2, uint64(link.CreatedAt))
	b = appendNumber(b, 3, uint64(link.UpdatedAt))
	b = appendNumber(b, 4, uint64(link.DeletedAt))
	b = appendNumber(b, 5, uint64(link.Redirect))
	for _, tag := range link.Tags { // empty ones too
		b = protowire.AppendString(append(b, byte(6<<3|delimited)), tag)
	}

	b = appendText(b, 7, link.Title)
	b = appendNumber(b, 8, protowire.EncodeBool(link.Alias))
	b = appendNumber(b, 9, uint64(link.ExpiresAt))
	b = appendNumber(b, 10, uint64(link.NotBefore))
	b = appendNumber(b, 11, link.MaxVisits)
	b = appendNumber(b, 12, link.Visits)
	b = appendText(b, 13, link.Owner)
	b = appendNumber(b, 14, protowire.EncodeBool(link.ForwardQuery))
	b = appendNumber(b, 70, link.Version)
	b = appendText(b, 91, link.PasswordHash)
	return appendNumber(b, 100, protowire.EncodeBool(link.WasGenerated)), nil
}

func appendNumber(b []byte, field, n uint64) []byte {
	if n == 0 {
		return b
	}
	return protowire.AppendVarint(protowire.AppendVarint(b, field<<3|varint), n)
}

func appendText(b []byte, field uint64, text string) []byte {
	if text == "" {
		return b
	}
	return protowire.AppendString(protowire.AppendVarint(b, field<<3|delimited), text)
}
