package fsm

import (
	"cmp"
	"errors"

	"github.com/kgs-cluster/kgs/fsm/internal/core/codes"
	"github.com/kgs-cluster/kgs/fsm/internal/core/keytable"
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
//   - After a split brain, the losing cluster reported that it may have issued one of the keys too.
//   - The result is a new link, and another caller may have its generated key (see checkLinkReplay).
//   - The keys are voucher codes, and all of them were revoked.
//
// Before the call, this node must have applied everything that was committed before the retry arrived.
//
// In the first three cases, the refusal has the code NOT_RETURNABLE, which here means [ErrKeysReturned]. Elsewhere,
// that code refuses an attempt to return keys, but the command shows which meaning applies. A separate code would
// break rolling upgrades: a node of an older release would report the unknown code as an internal error, and that
// node's clients would retry.
func (m *Machine) CheckReplay(cmd *pb.Command, result *pb.Result) (*pb.Result, error) {
	if result.GetReplayed() && cmd.GetCreateLink() != nil {
		return m.checkLinkReplay(cmd.GetCreateLink(), result)
	}
	if !ReplaysKeys(result) {
		return result, nil
	}

	tiers, err := m.publishedTiers(cmp.Or(cmd.GetLease().GetKeyspace(), cmd.GetTakeCodes().GetKeyspace()))
	if err != nil {
		return nil, err
	}

	// The caller may never have received the first answer. Then only the other side has issued these keys so far.
	isReported, err := keytable.WasReported(m.db, tiers, result.Grants)
	if err != nil {
		return nil, err
	}
	if isReported {
		return refuseReplay(result, pb.Code_NOT_RETURNABLE, "the other side of a split brain has issued keys of the first answer"), nil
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

// checkLinkReplay checks the stored answer to a retried CreateLink. Normally it returns result unchanged. It
// returns a refusal if the link's generated key may also have been issued to another caller, which can happen in
// two ways:
//
//   - The losing side of a split brain reported that it may have issued the key.
//   - The key space was small (under ten billion keys) when it was created, and log entries may have been lost
//     since the answer was stored (see [dedup.InDoubt]).
//
// In the second case, a request for keys would simply get new keys. But CreateLink has to be refused, because the
// link from the first attempt still exists, and a new key would mean a second link. For example, repeating an import
// would silently duplicate every link.
func (m *Machine) checkLinkReplay(op *pb.CreateLink, result *pb.Result) (*pb.Result, error) {
	if op.Alias != "" || op.TakenKey != "" || result.Found {
		return result, nil
	}

	// The command may not name its key space, because only the leader fills in that of a domain.
	spaces := m.keys.Published()
	_, key := schema.SplitID(result.Key)
	name, position, ok := spaces.OfLink(key)
	if !ok {
		return result, nil
	}

	isShared, err := keytable.WasReported(m.db, spaces.Tiers[name], []*pb.Grant{position})
	if err == nil && !isShared && spaces.BeganSmall(name) {
		var state *pb.ClusterState
		state, err = m.State()
		isShared = dedup.InDoubt(state, result.Index)
	}
	if err != nil || !isShared {
		return result, err
	}
	return refuseReplay(result, pb.Code_NOT_RETURNABLE, "another caller may have the key of the first answer"), nil
}

// LinkReplayError returns the error of a CreateLink as its caller should see it. See [Machine.CheckReplay].
func LinkReplayError(err error) error {
	if errors.Is(err, ErrNotReturnable) {
		return linkInDoubtError{}
	}
	return err
}

// linkInDoubtError is [ErrKeysReturned] with a text that fits a link.
type linkInDoubtError struct{}

func (linkInDoubtError) Unwrap() error { return ErrKeysReturned }

func (linkInDoubtError) Error() string {
	return "an earlier attempt has created this link, but lost writes may have given its key to another caller too; " +
		"if you never received the link, create another with a new idempotency key"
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
