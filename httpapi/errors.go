package httpapi

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
)

// errorTable maps errors of the node to problems. The first entry that matches by errors.Is wins. Errors that
// are not in the table are bugs: they are logged and shown without their text.
var errorTable = []errorRow{
	{fsm.ErrLinkNotFound, kindLinkNotFound},
	{fsm.ErrLinkExpired, kindLinkExpired},
	{fsm.ErrLinkUsedUp, kindLinkUsedUp},
	{fsm.ErrLinkNotYet, kindLinkNotYet},
	{fsm.ErrLinkTimes, kindInvalidTimes},
	{fsm.ErrLinkChanged, kindLinkChanged},
	{fsm.ErrIndexBuilding, kindIndexBuilding},
	{fsm.ErrNotOwner, kindNotOwner},
	{fsm.ErrTooManyLinks, kindTooManyLinks},
	{fsm.ErrDomainNotFound, kindDomainNotFound},
	{fsm.ErrDomainExists, kindDomainExists},
	{fsm.ErrDomainInUse, kindDomainInUse},
	{fsm.ErrTooManyDomains, kindTooManyDomains},
	{fsm.ErrAliasTaken, kindAliasTaken},
	{fsm.ErrKeyNotTaken, kindKeyNotTaken},
	{fsm.ErrKeyBound, kindKeyBound},
	{fsm.ErrNotInKeyspace, kindNotInKeyspace},
	{fsm.ErrKeyspaceNotFound, kindKeyspaceNotFound},
	{fsm.ErrKeyspaceExists, kindKeyspaceExists},
	{fsm.ErrKeyspacesMeet, kindKeyspacesMeet},
	{fsm.ErrInvalidKeyspace, kindInvalidKeyspace},
	{fsm.ErrTooManyKeyspaces, kindTooManySpaces},
	{fsm.ErrKeyspaceExhausted, kindKeyspaceExhausted},
	{fsm.ErrNotEnoughUnused, kindBusy}, // more keys are being generated
	{fsm.ErrURLsNotIndexed, kindBusy},
	{fsm.ErrAliasesNotClaimed, kindBusy},
	{fsm.ErrNotReturnable, kindNotReturnable},
	{fsm.ErrInvalidReceipt, kindInvalidReceipt},
	{fsm.ErrReceiptRequired, kindReceiptRequired},
	{fsm.ErrIdempotencyMismatch, kindIdempotencyMismatch},
	{fsm.ErrTooManyRecords, kindTooManyRecords},
	{fsm.ErrBackup, kindInvalidBackup},
	{fsm.ErrRestoreRefused, kindNotRestored},
	{fsm.ErrNotStaged, kindNotRestored},
	{fsm.ErrNotStopped, kindNoLeader},
	{fsm.ErrTooManyTokens, kindTooManyTokens},
	{fsm.ErrTokenNotFound, kindTokenNotFound},
	{fsm.ErrLastAdmin, kindLastAdmin},
	{fsm.ErrWebhookNotFound, kindWebhookNotFound},
	{fsm.ErrTooManyWebhooks, kindTooManyWebhooks},
	{fsm.ErrNodeNotFound, kindNodeNotFound},
	{fsm.ErrNodeConflict, kindNodeConflict},
	{fsm.ErrNodeBarred, kindNodeConflict},
	{fsm.ErrClocksDiffer, kindRefused},
	{fsm.ErrWatchGone, kindWatchGone},
	{fsm.ErrOutcomeUnknown, kindOutcomeUnknown},
	{fsm.ErrDiverged, kindStopped}, // this node only: clients can use another one
	{fsm.ErrDamaged, kindStopped},
	{fsm.ErrUnknownCommand, kindStopped},
	// fsm.ErrInvalidCommand is missing on purpose: this package must never send an invalid command.

	{cluster.ErrNoLeader, kindNoLeader},
	{cluster.ErrNotLeader, kindNoLeader},
	{cluster.ErrBusy, kindBusy},
	{cluster.ErrDiskFull, kindDiskFull},
	{cluster.ErrClock, kindWrongClock},
	{cluster.ErrRefused, kindRefused},
	{cluster.ErrUpgrade, kindUpgradePending},
	{cluster.ErrRevoked, kindUnauthorized},
	{cluster.ErrUnknownNode, kindNodeNotFound},
	{cluster.ErrStopped, kindStopped},
	{cluster.ErrWrongCluster, kindWrongCluster},

	{context.DeadlineExceeded, kindTimeout},
	{context.Canceled, kindCanceled},

	{echo.ErrNotFound, kindNotFound},
	{echo.ErrMethodNotAllowed, kindMethodNotAllowed},
}

type errorRow struct {
	err  error
	kind *kind
}

// detail returns the text of err without the part that the title already says.
func (r errorRow) detail(err error) string {
	text, said := err.Error(), r.err.Error()
	if rest, ok := strings.CutPrefix(text, said+": "); ok && strings.Contains(strings.ToLower(r.kind.title), strings.ToLower(said)) {
		return rest
	}
	return text
}

// classify returns the problem for err, of kindInternal if the error is unknown.
func classify(err error) *problem {
	var p *problem
	if errors.As(err, &p) {
		return p
	}
	var unknown *cluster.UnknownOutcomeError
	if errors.As(err, &unknown) {
		return &problem{kind: kindOutcomeUnknown, detail: err.Error(), request: unknown.Request}
	}
	var index *fsm.IndexError
	if errors.As(err, &index) {
		return &problem{kind: kindIndexBuilding, detail: errorRow{fsm.ErrIndexBuilding, kindIndexBuilding}.detail(err), percent: &index.Percent}
	}
	var tooLarge *http.MaxBytesError
	if errors.As(err, &tooLarge) {
		return refusef(kindBodyTooLarge, "at most %d bytes", tooLarge.Limit)
	}
	for _, row := range errorTable {
		if errors.Is(err, row.err) {
			return &problem{kind: row.kind, detail: row.detail(err)}
		}
	}
	return &problem{kind: kindInternal, detail: "see the node's log"}
}

// problemOf is classify for the response to r. If a mutation times out and the node has not reported its
// outcome, the outcome is unknown. Redirects are not mutations.
func problemOf(r *http.Request, err error) *problem {
	p := classify(err)
	if isMutation(r) && isAPI(r.URL.Path) && (p.kind == kindTimeout || p.kind == kindCanceled) {
		return &problem{kind: kindOutcomeUnknown, detail: p.detail}
	}
	return p
}
