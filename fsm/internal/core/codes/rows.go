package codes

import (
	"encoding/binary"
	"errors"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// The first byte of a row's key. A key space is named by the id of its first length. A Merger needs takes before runs,
// and runs before uses.
const (
	spaceRows      byte = iota // key space                                pb.CodeSpace
	labelRows                  // key space, label                         pb.CodeCounts
	takeRows                   // key space, take (8)                      pb.Take
	runRows                    // key space, length, first position (8)    pb.CodeRun
	useRows                    // key space, length, position              pb.CodeUse
	redemptionRows             // key space, length, position, reference   pb.Redemption
	timeRows                   // key space, time (8), length, position, reference   take (8), label

	// newsRows precedes the keys of a backup's rows while a restore has yet to merge them.
	newsRows byte = 0xff
)

// Sizes of the parts of keys, in bytes.
const (
	headSize  = 1 + 4 // kind and key space
	placeSize = 4 + 8 // length and position
)

// place identifies a code.
type place struct {
	space, length uint32
	pos           uint64
}

func head(kind byte, space uint32) []byte {
	return binary.BigEndian.AppendUint32(append(make([]byte, 0, 64), kind), space)
}

func (p place) appendTo(key []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(key, p.length), p.pos)
}

func (p place) key(kind byte) []byte { return p.appendTo(head(kind, p.space)) }

// runPrefix is the common start of the keys of all runs in the code's length.
func (p place) runPrefix() []byte { return p.key(runRows)[:headSize+4] }

func (p place) redemptionKey(reference string) []byte {
	return append(p.key(redemptionRows), reference...)
}

func (p place) timeKey(time int64, reference string) []byte {
	return append(p.appendTo(binary.BigEndian.AppendUint64(head(timeRows, p.space), uint64(time))), reference...)
}

func spaceOf(key []byte) uint32 { return binary.BigEndian.Uint32(key[1:]) }

// placeAt decodes the place that starts at an offset of a key, and the reference after it.
func placeAt(key []byte, at int) (_ place, reference string) {
	return place{spaceOf(key), binary.BigEndian.Uint32(key[at:]), binary.BigEndian.Uint64(key[at+4:])}, string(key[at+placeSize:])
}

// Check returns an error if a row of a backup is malformed.
func Check(key, value []byte) error {
	if len(key) < headSize {
		return errMalformed
	}
	var row proto.Message
	var fits bool
	switch rest := len(key) - headSize; key[0] {
	case spaceRows:
		row, fits = &pb.CodeSpace{}, rest == 0
	case labelRows:
		row, fits = &pb.CodeCounts{}, rest <= MaxLabel
	case takeRows:
		row, fits = &pb.Take{}, rest == 8
	case runRows:
		row, fits = &pb.CodeRun{}, rest == placeSize
	case useRows:
		row, fits = &pb.CodeUse{}, rest == placeSize
	case redemptionRows:
		row, fits = &pb.Redemption{}, rest > placeSize && rest <= placeSize+MaxReference
	case timeRows:
		if rest > 8+placeSize && len(value) >= 8 {
			return nil
		}
	}
	if !fits {
		return errMalformed
	}
	return proto.Unmarshal(value, row)
}

var errMalformed = errors.New("a malformed row")

// locate returns the place of the code that a text means, and the code as it is issued. Its refusals do not repeat the
// text, because errors end up in logs.
func locate(lengths []spacerow.Length, text string) (_ place, code string, refused *pb.Result) {
	in, meant := spacerow.Locate(lengths, text)
	pos, ok := in.Perm.Position(meant)
	if !ok {
		return place{}, "", &pb.Result{Code: pb.Code_CODE_MISTYPED, Detail: in.Perm.Fault(meant)}
	}
	code, _ = in.Perm.Canonical(meant)
	if in.Blocklist.Blocks([]byte(code)) {
		return place{}, code, &pb.Result{Code: pb.Code_CODE_NOT_ISSUED}
	}
	return place{lengths[0].ID, in.ID, pos}, code, nil
}

// judge returns why a code cannot be redeemed at a time, or Code_OK.
func judge(take *pb.Take, use *pb.CodeUse, clock int64) pb.Code {
	switch {
	case use.Revoked || take.RevokedAt != 0:
		return pb.Code_CODE_REVOKED
	case usesLeft(take, use) == 0:
		return pb.Code_CODE_REDEEMED
	case take.ExpiresAt != 0 && take.ExpiresAt <= clock:
		return pb.Code_CODE_EXPIRED
	}
	return pb.Code_OK
}

// usesLeft never falls below 0, although two logs together may have redeemed a code too often.
func usesLeft(take *pb.Take, use *pb.CodeUse) uint64 {
	return take.Uses - min(take.Uses, use.Redemptions)
}
