package codes

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// These constants are the kinds of rows in the table of voucher codes. A row's database key starts with the kind.
// The comment beside each kind lists the other parts of the database key, with sizes in bytes, and then the row's
// value. Three parts need an explanation:
//
//   - "tier" is the id of a tier, which is the set of a key space's codes that are equally long.
//   - "key space" is the id of the key space's first tier.
//   - "position" is the code's number within its tier.
//
// Do not reorder the kinds. A restore merges a backup's rows in key order, and it must know which batch
// issued a code (batchRows, runRows) before it can merge the rows about that code's use.
const (
	spaceRows      byte = iota // key space                              pb.CodeSpace
	labelRows                  // key space, label                       pb.CodeCounts
	batchRows                  // key space, batch (8)                   pb.Take
	runRows                    // key space, tier, first position (8)    pb.CodeRun
	useRows                    // key space, tier, position              pb.CodeUse
	redemptionRows             // key space, tier, position, reference   pb.Redemption
	timeRows                   // key space, time (8), tier, position, reference   batch (8), label
	requestRows                // key space, Take.Request (32)           batch (8)

	// pendingRows is the prefix of a backup's rows until the restore has merged them.
	pendingRows byte = 0xff
)

// Sizes of the parts of keys, in bytes.
const (
	prefixSize = 1 + 4 // kind and key space
	codeIDSize = 4 + 8 // tier and position
)

// codeID identifies a code by the ids of its key space and its tier, and by its position.
type codeID struct {
	space, tier uint32
	pos         uint64
}

// rowPrefix returns the start of the keys of one kind of rows in a key space. It has room for
// the rest of most keys.
func rowPrefix(kind byte, space uint32) []byte {
	key := make([]byte, 0, 64)
	key = append(key, kind)
	return binary.BigEndian.AppendUint32(key, space)
}

// appendTo appends the code's tier and position to the key of a row.
func (id codeID) appendTo(key []byte) []byte {
	key = binary.BigEndian.AppendUint32(key, id.tier)
	return binary.BigEndian.AppendUint64(key, id.pos)
}

func (id codeID) key(kind byte) []byte { return id.appendTo(rowPrefix(kind, id.space)) }

// runPrefix is the common start of the keys of all runs in the code's tier.
func (id codeID) runPrefix() []byte { return id.key(runRows)[:prefixSize+4] }

func (id codeID) redemptionKey(reference string) []byte {
	return append(id.key(redemptionRows), reference...)
}

// timeKey returns the key of a redemption in the index by time.
func (id codeID) timeKey(time int64, reference string) []byte {
	key := rowPrefix(timeRows, id.space)
	key = binary.BigEndian.AppendUint64(key, uint64(time))
	key = id.appendTo(key)
	return append(key, reference...)
}

// spaceOf returns the id of the key space in the key of a row.
func spaceOf(key []byte) uint32 { return binary.BigEndian.Uint32(key[1:]) }

// decodeID decodes the codeID at an offset of a row's key, and the reference that follows it.
func decodeID(key []byte, offset int) (id codeID, reference string) {
	id = codeID{
		space: spaceOf(key),
		tier:  binary.BigEndian.Uint32(key[offset:]),
		pos:   binary.BigEndian.Uint64(key[offset+4:]),
	}
	return id, string(key[offset+codeIDSize:])
}

// Check returns an error if a row of a backup is malformed.
func Check(key, value []byte) error {
	if len(key) < prefixSize {
		return errMalformed
	}

	var row proto.Message
	var keyFits bool
	afterPrefix := len(key) - prefixSize
	switch key[0] {
	case spaceRows:
		row = &pb.CodeSpace{}
		keyFits = afterPrefix == 0
	case labelRows:
		row = &pb.CodeCounts{}
		keyFits = afterPrefix <= MaxLabel
	case batchRows:
		row = &pb.Take{}
		keyFits = afterPrefix == 8
	case runRows:
		row = &pb.CodeRun{}
		keyFits = afterPrefix == codeIDSize
	case useRows:
		row = &pb.CodeUse{}
		keyFits = afterPrefix == codeIDSize
	case redemptionRows:
		row = &pb.Redemption{}
		keyFits = afterPrefix > codeIDSize && afterPrefix <= codeIDSize+MaxReference
	case timeRows:
		// The value of this row is no protobuf message.
		if afterPrefix > 8+codeIDSize && len(value) >= 8 {
			return nil
		}
	case requestRows:
		if afterPrefix == sha256.Size && len(value) == 8 {
			return nil
		}
	}

	if !keyFits {
		return errMalformed
	}
	return proto.Unmarshal(value, row)
}

var errMalformed = errors.New("a malformed row")

// locate returns the id and the canonical spelling of a voucher code, without checking that the code was
// issued. It refuses a malformed text with CODE_MISTYPED. It refuses a well-formed code that kgs would never
// issue, such as one with a blocked word, with CODE_NOT_ISSUED.
//
// The refusals never quote the text, because codes are secrets and errors end up in logs.
func locate(tiers []spacerow.Tier, text string) (_ codeID, code string, refused *pb.Result) {
	tier, meant := spacerow.Locate(tiers, text)
	code, ok := tier.Perm.Canonical(meant)
	if !ok {
		return codeID{}, "", &pb.Result{Code: pb.Code_CODE_MISTYPED, Detail: tier.Perm.Fault(meant)}
	}

	pos, hasPosition := tier.Perm.Position(code)
	if !hasPosition || tier.Blocklist.Blocks([]byte(code)) {
		return codeID{}, code, &pb.Result{Code: pb.Code_CODE_NOT_ISSUED}
	}
	return codeID{space: tiers[0].ID, tier: tier.ID, pos: pos}, code, nil
}

// validity returns Code_OK if a voucher code can be redeemed at the given time, and otherwise the reason why
// not. Redeeming and verifying share these rules.
//
// The time comes from the replicated clock, which advances only when a log entry is written. In an idle
// cluster, an expired code would therefore still look valid. To prevent that, Node.VerifyCode writes an entry
// whenever the node's own clock says that the code has started or expired. If you add a rule here that
// depends on the time, make Node.VerifyCode check it too.
func validity(batch *pb.Take, use *pb.CodeUse, clock int64) pb.Code {
	switch {
	case use.Revoked || batch.RevokedAt != 0:
		return pb.Code_CODE_REVOKED
	case usesLeft(batch, use) == 0:
		return pb.Code_CODE_REDEEMED
	case batch.ExpiresAt != 0 && batch.ExpiresAt <= clock:
		return pb.Code_CODE_EXPIRED
	case clock < batch.NotBefore:
		return pb.Code_CODE_NOT_YET
	}
	return pb.Code_OK
}

// usesLeft returns how often a code can still be redeemed. After a merge, it may have more
// redemptions than uses.
func usesLeft(batch *pb.Take, use *pb.CodeUse) uint64 {
	return batch.Uses - min(batch.Uses, use.Redemptions)
}
