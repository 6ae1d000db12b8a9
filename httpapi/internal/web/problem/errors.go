package problem

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
)

// errorTable maps errors of the node to problems. The first entry that matches by errors.Is
// wins. Errors that are not in the table are bugs: they are logged and shown without their
// text.
var errorTable = []errorRow{
	{fsm.ErrLinkNotFound, LinkNotFound},
	{fsm.ErrLinkExpired, LinkExpired},
	{fsm.ErrLinkUsedUp, LinkUsedUp},
	{fsm.ErrLinkPaused, LinkPaused},
	{fsm.ErrLinksDue, LinksDue},
	{fsm.ErrLinkNotYet, LinkNotYet},
	{fsm.ErrLinkTimes, InvalidTimes},
	{fsm.ErrLinkChanged, LinkChanged},
	{fsm.ErrIndexBuilding, IndexBuilding},
	{fsm.ErrNotOwner, NotOwner},
	{fsm.ErrTooManyLinks, TooManyLinks},
	{fsm.ErrDomainNotFound, DomainNotFound},
	{fsm.ErrDomainExists, DomainExists},
	{fsm.ErrDomainInUse, DomainInUse},
	{fsm.ErrTooManyDomains, TooManyDomains},
	{fsm.ErrAliasTaken, AliasTaken},
	{fsm.ErrKeyNotTaken, KeyNotTaken},
	{fsm.ErrKeyBound, KeyBound},
	{fsm.ErrNotInKeyspace, NotInKeyspace},
	{fsm.ErrKeyspaceNotFound, KeyspaceNotFound},
	{fsm.ErrKeyspaceExists, KeyspaceExists},
	{fsm.ErrKeyspacesMeet, KeyspacesMeet},
	{fsm.ErrInvalidKeyspace, InvalidKeyspace},
	{fsm.ErrTooManyKeyspaces, TooManyKeyspaces},
	{fsm.ErrKeyspaceExhausted, KeyspaceExhausted},
	{fsm.ErrNotEnoughUnused, Busy}, // more keys are being generated
	{fsm.ErrURLsNotIndexed, Busy},
	{fsm.ErrAliasesNotClaimed, Busy},
	{fsm.ErrNotReturnable, NotReturnable},
	{fsm.ErrCodeMistyped, CodeMistyped},
	{fsm.ErrCodeNotIssued, CodeNotIssued},
	{fsm.ErrCodeExpired, CodeExpired},
	{fsm.ErrCodeRevoked, CodeRevoked},
	{fsm.ErrCodeRedeemed, CodeRedeemed},
	{fsm.ErrRedemptionUndone, RedemptionUndone},
	{fsm.ErrRedemptionsLost, RedemptionsLost},
	{fsm.ErrRedemptionUnconfirmed, RedemptionsLost},
	{fsm.ErrTakeNotFound, TakeNotFound},
	{fsm.ErrNotRedeemable, NotRedeemable},
	{fsm.ErrRedeemable, KeyspaceRedeemable},
	{fsm.ErrStandalone, KeyspaceStandalone},
	{fsm.ErrInvalidReceipt, InvalidReceipt},
	{fsm.ErrReceiptRequired, ReceiptRequired},
	{fsm.ErrIdempotencyMismatch, IdempotencyMismatch},
	{fsm.ErrTooManyRecords, TooManyRecords},
	{fsm.ErrBackup, InvalidBackup},
	{fsm.ErrRestoreRefused, NotRestored},
	{fsm.ErrNotStaged, NotRestored},
	{fsm.ErrNotStopped, NoLeader},
	{fsm.ErrTooManyTokens, TooManyTokens},
	{fsm.ErrTokenNotFound, TokenNotFound},
	{fsm.ErrLastAdmin, LastAdmin},
	{fsm.ErrWebhookNotFound, WebhookNotFound},
	{fsm.ErrTooManyWebhooks, TooManyWebhooks},
	{fsm.ErrNodeNotFound, NodeNotFound},
	{fsm.ErrNodeConflict, NodeConflict},
	{fsm.ErrNodeBarred, NodeConflict},
	{fsm.ErrClocksDiffer, Refused},
	{fsm.ErrWatchGone, WatchGone},
	{fsm.ErrOutcomeUnknown, OutcomeUnknown},
	{fsm.ErrDiverged, Stopped}, // this node only: clients can use another one
	{fsm.ErrDamaged, Stopped},
	{fsm.ErrUnknownCommand, Stopped},
	// fsm.ErrInvalidCommand is missing on purpose: a handler must never send an invalid command.

	{cluster.ErrNoLeader, NoLeader},
	{cluster.ErrNotLeader, NoLeader},
	{cluster.ErrBusy, Busy},
	{cluster.ErrDiskFull, DiskFull},
	{cluster.ErrClock, WrongClock},
	{cluster.ErrRefused, Refused},
	{cluster.ErrUpgrade, UpgradePending},
	{cluster.ErrRevoked, Unauthorized},
	{cluster.ErrUnknownNode, NodeNotFound},
	{cluster.ErrStopped, Stopped},
	{cluster.ErrWrongCluster, WrongCluster},

	{context.DeadlineExceeded, Timeout},
	{context.Canceled, Canceled},

	{echo.ErrNotFound, NotFound},
	{echo.ErrMethodNotAllowed, MethodNotAllowed},
}

type errorRow struct {
	err  error
	kind *Kind
}

// detail returns the text of err without the part that the title already says.
func (r errorRow) detail(err error) string {
	text, said := err.Error(), r.err.Error()
	if rest, ok := strings.CutPrefix(text, said+": "); ok &&
		strings.Contains(strings.ToLower(r.kind.Title), strings.ToLower(said)) {
		return rest
	}
	return text
}

// From returns the problem for err, of Internal if the error is unknown.
func From(err error) *Error {
	if p, ok := errors.AsType[*Error](err); ok {
		return p
	}
	if unknown, ok := errors.AsType[*cluster.UnknownOutcomeError](err); ok {
		return &Error{Kind: OutcomeUnknown, Detail: err.Error(), request: unknown.Request}
	}

	if index, ok := errors.AsType[*fsm.IndexError](err); ok {
		return &Error{
			Kind:    IndexBuilding,
			Detail:  errorRow{fsm.ErrIndexBuilding, IndexBuilding}.detail(err),
			percent: &index.Percent,
		}
	}

	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return BodyTooLarge.Errorf("at most %d bytes", tooLarge.Limit)
	}

	for _, row := range errorTable {
		if errors.Is(err, row.err) {
			return &Error{Kind: row.kind, Detail: row.detail(err)}
		}
	}
	return &Error{Kind: Internal, Detail: "see the node's log"}
}

// TypicalDetail returns a detail that problems with the kind's code can have, for documentation.
func TypicalDetail(k *Kind) string {
	for _, row := range errorTable {
		if row.kind.Code == k.Code {
			return row.err.Error()
		}
	}
	return k.Title
}
