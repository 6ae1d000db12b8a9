package codes

import (
	"encoding/binary"
	"errors"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// The kinds of rows, with the rest of their key and their value. The kind is the first byte of
// the key. A key space is identified by the id of its first length. The order matters: a Merger
// needs takes before runs, and runs before uses.
const (
	spaceRows      byte = iota // key space                                pb.CodeSpace
	labelRows                  // key space, label                         pb.CodeCounts
	takeRows                   // key space, take (8)                      pb.Take
	runRows                    // key space, length, first position (8)    pb.CodeRun
	useRows                    // key space, length, position              pb.CodeUse
	redemptionRows             // key space, length, position, reference   pb.Redemption
	timeRows                   // key space, time (8), length, position, reference   take (8), label

	// pendingRows is the prefix of a backup's rows until the restore has merged them.
	pendingRows byte = 0xff
)

// Sizes of the parts of keys, in bytes.
const (
	prefixSize = 1 + 4 // kind and key space
	codeIDSize = 4 + 8 // length and position
)

// codeID identifies a code by the ids of its key space and its length, and by its position.
type codeID struct {
	space, length uint32
	pos           uint64
}

func rowPrefix(kind byte, space uint32) []byte {
	return binary.BigEndian.AppendUint32(append(make([]byte, 0, 64), kind), space)
}

func (id codeID) appendTo(key []byte) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(key, id.length), id.pos)
}

func (id codeID) key(kind byte) []byte { return id.appendTo(rowPrefix(kind, id.space)) }

// runPrefix is the common start of the keys of all runs in the code's length.
func (id codeID) runPrefix() []byte { return id.key(runRows)[:prefixSize+4] }

func (id codeID) redemptionKey(reference string) []byte {
	return append(id.key(redemptionRows), reference...)
}

func (id codeID) timeKey(time int64, reference string) []byte {
	return append(id.appendTo(binary.BigEndian.AppendUint64(rowPrefix(timeRows, id.space), uint64(time))), reference...)
}

func spaceOf(key []byte) uint32 { return binary.BigEndian.Uint32(key[1:]) }

// decodeID decodes the codeID at an offset of a row's key, and the reference that follows it.
func decodeID(key []byte, at int) (_ codeID, reference string) {
	return codeID{spaceOf(key), binary.BigEndian.Uint32(key[at:]), binary.BigEndian.Uint64(key[at+4:])}, string(key[at+codeIDSize:])
}

// Check returns an error if a row of a backup is malformed.
func Check(key, value []byte) error {
	if len(key) < prefixSize {
		return errMalformed
	}

	var row proto.Message
	var fits bool
	switch rest := len(key) - prefixSize; key[0] {
	case spaceRows:
		row, fits = &pb.CodeSpace{}, rest == 0
	case labelRows:
		row, fits = &pb.CodeCounts{}, rest <= MaxLabel
	case takeRows:
		row, fits = &pb.Take{}, rest == 8
	case runRows:
		row, fits = &pb.CodeRun{}, rest == codeIDSize
	case useRows:
		row, fits = &pb.CodeUse{}, rest == codeIDSize
	case redemptionRows:
		row, fits = &pb.Redemption{}, rest > codeIDSize && rest <= codeIDSize+MaxReference
	case timeRows:
		if rest > 8+codeIDSize && len(value) >= 8 {
			return nil
		}
	}

	if !fits {
		return errMalformed
	}
	return proto.Unmarshal(value, row)
}

var errMalformed = errors.New("a malformed row")

// locate returns the id and the canonical spelling of a code. Its refusals do not quote the
// text, because codes are secrets and errors end up in logs.
func locate(lengths []spacerow.Length, text string) (_ codeID, code string, refused *pb.Result) {
	in, meant := spacerow.Locate(lengths, text)
	pos, ok := in.Perm.Position(meant)
	if !ok {
		return codeID{}, "", &pb.Result{Code: pb.Code_CODE_MISTYPED, Detail: in.Perm.Fault(meant)}
	}
	code, _ = in.Perm.Canonical(meant)
	if in.Blocklist.Blocks([]byte(code)) {
		return codeID{}, code, &pb.Result{Code: pb.Code_CODE_NOT_ISSUED}
	}
	return codeID{lengths[0].ID, in.ID, pos}, code, nil
}

// validity returns Code_OK if a code can be redeemed at the given time, and otherwise the
// reason why not. Redeeming and verifying share these rules. The replicated clock stands still
// without writes, so Node.VerifyCode must advance it for every rule that depends on it.
func validity(take *pb.Take, use *pb.CodeUse, clock int64) pb.Code {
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

// usesLeft returns how often a code can still be redeemed. After a merge, it may have more
// redemptions than uses.
func usesLeft(take *pb.Take, use *pb.CodeUse) uint64 {
	return take.Uses - min(take.Uses, use.Redemptions)
}
