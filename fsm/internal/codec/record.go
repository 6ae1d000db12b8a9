package codec

import (
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// AppendRecord appends the deterministic encoding of an idempotency record.
func AppendRecord(b []byte, record *pb.IdempotencyRecord) []byte {
	b = appendBytes(b, 1, record.Fingerprint)
	b = appendBytes(b, 2, record.Result)
	if record.Session != 0 {
		b = protowire.AppendFixed64(append(b, byte(3<<3|fixed64)), record.Session)
	}
	b = appendNumber(b, 4, record.Seq)
	b = appendNumber(b, 5, uint64(record.ExpiresAt))
	return append(b, record.ProtoReflect().GetUnknown()...)
}

// AppendCreated encodes the result of creating a link, and appends it to b. The encoding is deterministic, and is
// stored in an idempotency record to answer retries. It contains only the log index and term, the link's key, and
// the time of creation. The link's other fields are left out, because a retried request contains them again.
func AppendCreated(b []byte, result *pb.Result) []byte {
	b = appendNumber(b, 3, result.Index)
	b = appendNumber(b, 5, result.Term)
	b = appendText(b, 6, result.Key)

	link := appendNumber(make([]byte, 0, 16), 2, uint64(result.Link.CreatedAt))
	return protowire.AppendBytes(append(b, byte(7<<3|delimited)), link)
}

func appendBytes(b []byte, field uint64, value []byte) []byte {
	if len(value) == 0 {
		return b
	}
	return protowire.AppendBytes(protowire.AppendVarint(b, field<<3|delimited), value)
}
