package codec

import (
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// DecodeLink is proto.Unmarshal for a row of the table links. link must be empty.
func DecodeLink(row []byte, link *pb.Link) error {
	if decodeLink(row, link) {
		return nil
	}
	return proto.Unmarshal(row, link)
}

// IsLiveLink reports whether a row of the table links is well-formed and not a tombstone. It
// does not allocate.
func IsLiveLink(row []byte) bool {
	r := reader{rest: row}
	for r.next() {
		if r.tag == 4<<3|varint && r.number != 0 { // deleted_at
			return false
		}
	}
	return !r.failed
}
