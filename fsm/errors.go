package fsm

import (
	"errors"
	"fmt"

	"github.com/kgs-cluster/kgs/fsm/internal/admin/restore"
	"github.com/kgs-cluster/kgs/fsm/internal/core/receipts"
	"github.com/kgs-cluster/kgs/fsm/internal/dedup"
	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// The refusals: the command was committed but had no effect. Compare with errors.Is.
var (
	ErrKeyspaceNotFound    = errors.New("no such key space")
	ErrKeyspaceExhausted   = errors.New("the key space has no keys left")
	ErrNotEnoughUnused     = errors.New("fewer unused keys than requested")
	ErrNotInKeyspace       = errors.New("not a key of this key space")
	ErrAliasTaken          = errors.New("the alias is already in use")
	ErrKeyNotTaken         = errors.New("the key was not taken, or was retired")
	ErrKeyBound            = errors.New("the key is or was bound to a link")
	ErrLinkNotFound        = errors.New("no such link")
	ErrNotReturnable       = errors.New("a key cannot be returned")
	ErrInvalidReceipt      = errors.New("invalid receipt")
	ErrReceiptRequired     = errors.New("the key space requires the receipt that came with the key")
	ErrIdempotencyMismatch = errors.New("the Idempotency-Key was used with a different request")
	ErrTooManyRecords      = errors.New("too many idempotency keys are stored")
	ErrNodeNotFound        = errors.New("no such node")
	ErrNodeConflict        = errors.New("node identity conflict")
	ErrNodeBarred          = errors.New("an admin removed the node, and must readmit it before it can join")
	ErrInvalidCommand      = errors.New("malformed command")
	ErrNotStaged           = restore.ErrNotStaged
	ErrNotStopped          = errors.New("the leader has not stopped issuing keys")
	ErrRestoreRefused      = errors.New("the backup cannot be restored here")
	ErrTooManyTokens       = errors.New("too many tokens; revoke unused ones")
	ErrTokenNotFound       = errors.New("no such token")
	ErrKeyspaceExists      = errors.New("a different key space has this name")
	ErrKeyspacesMeet       = errors.New("the key space overlaps with another one")
	ErrInvalidKeyspace     = errors.New("invalid key space definition")
	ErrTooManyKeyspaces    = errors.New("too many key spaces")
	ErrStandalone          = errors.New("the keys of a standalone key space get no links")
	ErrLastAdmin           = errors.New("the last admin token cannot be revoked; create another one first")
	ErrLinkExpired         = errors.New("the link has expired")
	ErrLinkNotYet          = errors.New("the link is not active yet")
	ErrLinkPaused          = errors.New("the link is paused")
	ErrLinksDue            = errors.New("expired links would be deleted with their statistics")
	ErrLinkUsedUp          = errors.New("the link has reached its visit limit")
	ErrNotOwner            = errors.New("the link belongs to another owner")
	ErrTooManyLinks        = errors.New("the owner has reached the token's link limit")
	ErrURLsNotIndexed      = errors.New("the index of all URLs is not complete yet: try again in a few seconds")
	ErrAliasesNotClaimed   = errors.New("existing aliases are still being checked for a new key space: try again in a few seconds")
	ErrLinkChanged         = errors.New("the link was changed in the meantime")
	ErrLinkTimes           = errors.New("expires_at must be in the future and after not_before")
	ErrClocksDiffer        = errors.New("the leader's clock differs from the caller's; correct the one that is wrong")
)

// ErrLinkDeleted is an ErrLinkNotFound for a link that was deleted: its key never gets another
// link.
var ErrLinkDeleted = fmt.Errorf("%w: it was deleted", ErrLinkNotFound)

// ErrOutcomeUnknown means that the command may or may not have been applied.
var ErrOutcomeUnknown = errors.New("outcome unknown")

// ErrDiverged means that this replica's state differs from the leader's at the same index.
var ErrDiverged = errors.New("this node's state differs from the leader's")

// ErrUnknownCommand means that the log contains a command that this version cannot apply.
var ErrUnknownCommand = errors.New("the log contains a command of a newer version: upgrade this node")

var codeErrors = map[pb.Code]error{
	pb.Code_UNKNOWN_COMMAND:      ErrUnknownCommand,
	pb.Code_KEYSPACE_NOT_FOUND:   ErrKeyspaceNotFound,
	pb.Code_KEYSPACE_EXHAUSTED:   ErrKeyspaceExhausted,
	pb.Code_NOT_ENOUGH_UNUSED:    ErrNotEnoughUnused,
	pb.Code_NOT_IN_KEYSPACE:      ErrNotInKeyspace,
	pb.Code_ALIAS_TAKEN:          ErrAliasTaken,
	pb.Code_KEY_NOT_TAKEN:        ErrKeyNotTaken,
	pb.Code_KEY_BOUND:            ErrKeyBound,
	pb.Code_LINK_NOT_FOUND:       ErrLinkNotFound,
	pb.Code_NOT_RETURNABLE:       ErrNotReturnable,
	pb.Code_INVALID_RECEIPT:      ErrInvalidReceipt,
	pb.Code_IDEMPOTENCY_MISMATCH: ErrIdempotencyMismatch,
	pb.Code_TOO_MANY_RECORDS:     ErrTooManyRecords,
	pb.Code_NODE_NOT_FOUND:       ErrNodeNotFound,
	pb.Code_NODE_CONFLICT:        ErrNodeConflict,
	pb.Code_NODE_BARRED:          ErrNodeBarred,
	pb.Code_RECEIPT_REQUIRED:     ErrReceiptRequired,
	pb.Code_OUTCOME_UNKNOWN:      ErrOutcomeUnknown,
	pb.Code_GENERATED_KEY_BOUND:  ErrKeyBound,
	pb.Code_INVALID:              ErrInvalidCommand,
	pb.Code_NOT_STAGED:           ErrNotStaged,
	pb.Code_NOT_STOPPED:          ErrNotStopped,
	pb.Code_RESTORE_REFUSED:      ErrRestoreRefused,
	pb.Code_TOO_MANY_TOKENS:      ErrTooManyTokens,
	pb.Code_TOKEN_NOT_FOUND:      ErrTokenNotFound,
	pb.Code_DOMAIN_NOT_FOUND:     ErrDomainNotFound,
	pb.Code_DOMAIN_EXISTS:        ErrDomainExists,
	pb.Code_DOMAIN_IN_USE:        ErrDomainInUse,
	pb.Code_TOO_MANY_DOMAINS:     ErrTooManyDomains,
	pb.Code_CERTIFICATES_LOCKED:  ErrCertificatesLocked,
	pb.Code_LAST_ADMIN:           ErrLastAdmin,
	pb.Code_WEBHOOK_NOT_FOUND:    ErrWebhookNotFound,
	pb.Code_TOO_MANY_WEBHOOKS:    ErrTooManyWebhooks,
	pb.Code_KEYSPACE_EXISTS:      ErrKeyspaceExists,
	pb.Code_KEYSPACES_MEET:       ErrKeyspacesMeet,
	pb.Code_INVALID_KEYSPACE:     ErrInvalidKeyspace,
	pb.Code_TOO_MANY_KEYSPACES:   ErrTooManyKeyspaces,
	pb.Code_STANDALONE:           ErrStandalone,
	pb.Code_LINK_EXPIRED:         ErrLinkExpired,
	pb.Code_LINK_NOT_YET:         ErrLinkNotYet,
	pb.Code_LINK_PAUSED:          ErrLinkPaused,
	pb.Code_LINKS_DUE:            ErrLinksDue,
	pb.Code_LINK_USED_UP:         ErrLinkUsedUp,
	pb.Code_LINK_CHANGED:         ErrLinkChanged,
	pb.Code_LINK_TIMES:           ErrLinkTimes,
	pb.Code_NOT_OWNER:            ErrNotOwner,
	pb.Code_TOO_MANY_LINKS:       ErrTooManyLinks,
	pb.Code_URLS_NOT_INDEXED:     ErrURLsNotIndexed,
	pb.Code_ALIASES_NOT_CLAIMED:  ErrAliasesNotClaimed,
	pb.Code_NOT_REDEEMABLE:       ErrNotRedeemable,
	pb.Code_REDEEMABLE:           ErrRedeemable,
	pb.Code_CODE_MISTYPED:        ErrCodeMistyped,
	pb.Code_CODE_NOT_ISSUED:      ErrCodeNotIssued,
	pb.Code_CODE_REDEEMED:        ErrCodeRedeemed,
	pb.Code_CODE_EXPIRED:         ErrCodeExpired,
	pb.Code_CODE_REVOKED:         ErrCodeRevoked,
	pb.Code_REDEMPTION_UNDONE:    ErrRedemptionUndone,
	pb.Code_REDEMPTIONS_LOST:     ErrRedemptionsLost,
	pb.Code_TAKE_NOT_FOUND:       ErrTakeNotFound,
	pb.Code_CLOCKS_DIFFER:        ErrClocksDiffer,

	pb.Code_REDEMPTION_UNCONFIRMED: ErrRedemptionUnconfirmed,
}

// IsLateCopy reports whether a command had no effect because its sender had already got an
// answer, or given up. An earlier copy of it may have succeeded.
func IsLateCopy(r *pb.Result) bool { return dedup.IsLateCopy(r) }

// ResultError returns nil for a result with code OK, and otherwise one of the errors above, wrapped
// with the result's detail.
func ResultError(r *pb.Result) error {
	if r.Code == pb.Code_OK {
		return nil
	}

	err, ok := codeErrors[r.Code]
	if !ok {
		err = fmt.Errorf("refused with unknown code %d", r.Code)
	}
	if r.Detail == "" {
		return err
	}
	if r.Detail == receipts.ErrInvalid.Error() { // the stored text is replicated state, so it cannot change
		return fmt.Errorf("%w: it belongs to another owner or cluster, or is damaged", err)
	}

	return fmt.Errorf("%w: %s", err, LinkName(r.Detail)) // details may start with the ID of a link
}

// ErrDamaged means that this replica's tables contradict each other.
var ErrDamaged = schema.ErrDamaged

// refusalError is ResultError for a check that returns nil if it passes.
func refusalError(refused *pb.Result) error {
	if refused == nil {
		return nil
	}
	return ResultError(refused)
}
