package fsm

import (
	"errors"
	"fmt"

	"github.com/kgs-cluster/kgs/fsm/internal/core/codes"
	"github.com/kgs-cluster/kgs/fsm/internal/core/keytable"
	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/internal/dedup"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// ReplaysKeys reports whether a result repeats the keys or voucher codes that an earlier request has got.
func ReplaysKeys(result *pb.Result) bool {
	return result.GetReplayed() && len(result.Grants) > 0
}

// CheckReplay checks that a stored result may still be given to a client that retries cmd. Normally it
// returns result unchanged. It returns a refusal instead, with the log index of result, if the keys in the
// result no longer belong to the client:
//
//   - Some of the keys were returned after the first attempt.
//   - After a split brain, the losing cluster reported that it may have issued one of the keys too. This also
//     applies to the generated key of a link.
//   - The keys are voucher codes, and all of them were revoked.
//
// Before the call, this node must have applied everything that was committed before the retry arrived.
//
// In the first two cases, the refusal has the error code NOT_RETURNABLE, which here means [ErrKeysReturned].
// That is unambiguous, because commands that issue keys get this code for no other reason. A new error code
// would not work: a node of an older release that forwarded the request would report an internal error, and
// its clients would retry.
func (m *Machine) CheckReplay(cmd *pb.Command, result *pb.Result) (*pb.Result, error) {
	if !result.GetReplayed() {
		return result, nil
	}
	name, hasKeys := dedup.IssuedFrom(cmd, result, m.keys.Published())
	if !hasKeys {
		return result, nil
	}

	tiers, err := m.publishedTiers(name)
	if err != nil {
		return nil, err
	}

	// The caller may never have received the first answer. Then only the other side has issued these keys so far.
	isReported, err := keytable.WasReported(m.db, tiers, grantsOf(result, tiers))
	if err != nil {
		return nil, err
	}
	if isReported {
		return refuseReplay(result, pb.Code_NOT_RETURNABLE, "the other side of a split brain has issued keys of the first answer"), nil
	}

	if cmd.GetCreateLink() != nil {
		return result, nil
	}
	if cmd.GetTakeCodes() != nil {
		revoked, err := codes.NewReader(m.db, tiers).IsAllRevoked(result.Take)
		if !revoked {
			return result, err
		}
		return refuseReplay(result, pb.Code_CODE_REVOKED, "all codes of the first answer are revoked"), err
	}

	returned, err := keytable.WasReturned(m.db, tiers[0].ID, result)
	if !returned {
		return result, err
	}
	return refuseReplay(result, pb.Code_NOT_RETURNABLE, ErrKeysReturned.Error()), nil
}

// ReplayError returns the error of a command that issues keys, as its caller should see it. See [Machine.CheckReplay].
func ReplayError(err error) error {
	if errors.Is(err, ErrNotReturnable) {
		return fmt.Errorf("%w, or issued by the other side of a split brain: other callers can have them; use a new idempotency key", ErrKeysReturned)
	}
	return err
}

// grantsOf returns the positions that a result has issued from the tiers of a key space.
func grantsOf(result *pb.Result, tiers []spacerow.Tier) []*pb.Grant {
	if result.Link == nil {
		return result.Grants
	}

	_, key := schema.SplitID(result.Key)
	tier, _ := spacerow.Locate(tiers, key)
	pos, _ := tier.Perm.Position(key)
	return []*pb.Grant{{Space: tier.ID, From: pos, Count: 1}}
}

// refuseReplay returns the refusal that replaces a stored result. It needs the log index: a front
// end takes a refusal without one for a node's own, and replaces it by the stored result.
func refuseReplay(stored *pb.Result, code pb.Code, why string) *pb.Result {
	return &pb.Result{
		Code:   code,
		Detail: why + "; use a new idempotency key",
		Index:  stored.Index,
		Term:   stored.Term,
	}
}
