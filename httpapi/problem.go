package httpapi

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"

	"github.com/labstack/echo/v4"
)

// kind is a type of problem that clients can tell apart. Codes are part of the API and never change their
// meaning.
type kind struct {
	status           int
	code, title, uri string
}

// kinds are all kinds in the order of their declaration.
var kinds []*kind

func newKind(status int, code, title string) *kind {
	k := &kind{status, code, title, "urn:kgs:problem:" + code}
	kinds = append(kinds, k)
	return k
}

var (
	kindInvalidRequest     = newKind(http.StatusBadRequest, "invalid_request", "Invalid request")
	kindInvalidTimes       = newKind(http.StatusBadRequest, "invalid_times", "The link would never be active")
	kindInvalidURL         = newKind(http.StatusBadRequest, "invalid_url", "Invalid target URL")
	kindInvalidAlias       = newKind(http.StatusBadRequest, "invalid_alias", "Invalid alias")
	kindInvalidReceipt     = newKind(http.StatusBadRequest, "invalid_receipt", "Invalid receipt")
	kindReceiptRequired    = newKind(http.StatusForbidden, "receipt_required", "The key space requires the receipt that came with the key")
	kindInvalidKeyspace    = newKind(http.StatusBadRequest, "invalid_keyspace", "Invalid key space definition")
	kindInvalidBackup      = newKind(http.StatusBadRequest, "invalid_backup", "Not a sound backup")
	kindNoIdempotency      = newKind(http.StatusBadRequest, "idempotency_unsupported", "This route does not accept an Idempotency-Key")
	kindInvalidIdempotency = newKind(http.StatusBadRequest, "invalid_idempotency_key", "Invalid Idempotency-Key")

	kindUnauthorized = newKind(http.StatusUnauthorized, "unauthorized", "A valid token is required")
	kindNotOwner     = newKind(http.StatusForbidden, "not_owner", "The link belongs to another owner")
	kindForbidden    = newKind(http.StatusForbidden, "forbidden", "The token's role does not allow this request")
	kindWrongDomain  = newKind(http.StatusForbidden, "wrong_domain", "The token is limited to one domain")
	kindCrossOrigin  = newKind(http.StatusForbidden, "cross_origin", "Cross-origin request refused")
	kindPrefetch     = newKind(http.StatusForbidden, "prefetch_refused", "Links with limited visits cannot be prefetched")

	kindPasswordRequired = newKind(http.StatusForbidden, "password_required", "The link needs a password")
	kindWrongPassword    = newKind(http.StatusForbidden, "wrong_password", "Wrong password")

	kindNotFound         = newKind(http.StatusNotFound, "not_found", "Not found")
	kindLinkNotYet       = newKind(http.StatusNotFound, "link_not_yet", "The link is not active yet")
	kindLinkNotFound     = newKind(http.StatusNotFound, "link_not_found", "No such link")
	kindKeyspaceNotFound = newKind(http.StatusNotFound, "keyspace_not_found", "No such key space")
	kindDomainNotFound   = newKind(http.StatusNotFound, "domain_not_found", "No such domain")
	kindNotInKeyspace    = newKind(http.StatusNotFound, "not_in_keyspace", "Not a key of this key space")
	kindTokenNotFound    = newKind(http.StatusNotFound, "token_not_found", "No such token")
	kindWebhookNotFound  = newKind(http.StatusNotFound, "webhook_not_found", "No such webhook")
	kindRestoreNotFound  = newKind(http.StatusNotFound, "restore_not_found", "No such restore")
	kindNodeNotFound     = newKind(http.StatusNotFound, "node_not_found", "No such node")
	kindMethodNotAllowed = newKind(http.StatusMethodNotAllowed, "method_not_allowed", "Method not allowed")

	kindNotAcceptable = newKind(http.StatusNotAcceptable, "not_acceptable", "No acceptable response format")

	kindLinkExpired = newKind(http.StatusGone, "link_expired", "The link has expired")
	kindLinkUsedUp  = newKind(http.StatusGone, "link_used_up", "The link has reached its visit limit")
	kindWatchGone   = newKind(http.StatusGone, "watch_gone", "These changes are no longer available")

	kindAliasTaken     = newKind(http.StatusConflict, "alias_taken", "The alias is already in use")
	kindLinkChanged    = newKind(http.StatusConflict, "link_changed", "The link was changed in the meantime")
	kindKeyNotTaken    = newKind(http.StatusConflict, "key_not_taken", "The key was not taken, or was retired")
	kindKeyBound       = newKind(http.StatusConflict, "key_bound", "The key is or was bound to a link")
	kindNotReturnable  = newKind(http.StatusConflict, "not_returnable", "A key cannot be returned")
	kindRefused        = newKind(http.StatusConflict, "refused", "The cluster refused the change")
	kindUpgradePending = newKind(http.StatusConflict, "upgrade_pending", "All nodes must be upgraded first")
	kindNotRestored    = newKind(http.StatusConflict, "not_restored", "The backup was not restored; nothing changed")
	kindNodeConflict   = newKind(http.StatusConflict, "node_conflict", "Node identity conflict")
	kindLastAdmin      = newKind(http.StatusConflict, "last_admin", "The last admin token cannot be revoked")
	kindTooManyLinks   = newKind(http.StatusConflict, "too_many_links", "The owner has reached the token's link limit")
	kindTooManyTokens  = newKind(http.StatusConflict, "too_many_tokens", "Too many tokens")
	kindDomainExists   = newKind(http.StatusConflict, "domain_exists", "The domain already exists")
	kindDomainInUse    = newKind(http.StatusConflict, "domain_in_use", "The domain is in use")
	kindTooManyDomains = newKind(http.StatusConflict, "too_many_domains", "Too many domains")
	kindKeyspaceExists = newKind(http.StatusConflict, "keyspace_exists", "A different key space has this name")
	kindKeyspacesMeet  = newKind(http.StatusConflict, "keyspaces_meet", "The key space overlaps with another one")
	kindTooManySpaces  = newKind(http.StatusConflict, "too_many_keyspaces", "Too many key spaces")
	kindWrongCluster   = newKind(http.StatusConflict, "wrong_cluster", "The node belongs to another cluster")

	kindTooManyWebhooks = newKind(http.StatusConflict, "too_many_webhooks", "Too many webhooks")

	kindBodyTooSlow          = newKind(http.StatusRequestTimeout, "body_too_slow", "The request body arrived too slowly")
	kindBodyTooLarge         = newKind(http.StatusRequestEntityTooLarge, "body_too_large", "The request body is too large")
	kindUnsupportedMediaType = newKind(http.StatusUnsupportedMediaType, "unsupported_media_type", "Unsupported media type")
	kindIdempotencyMismatch  = newKind(http.StatusUnprocessableEntity, "idempotency_mismatch", "The Idempotency-Key was used with a different request")
	kindTooManyRequests      = newKind(http.StatusTooManyRequests, "too_many_requests", "Too many requests")
	kindTooManyRecords       = newKind(http.StatusTooManyRequests, "too_many_records", "Too many idempotency keys are stored")

	kindNotSupported = newKind(http.StatusNotImplemented, "not_supported", "Not supported by kgs")

	kindInternal          = newKind(http.StatusInternalServerError, "internal", "Internal error")
	kindNoLeader          = newKind(http.StatusServiceUnavailable, "no_leader", "The cluster has no leader")
	kindBusy              = newKind(http.StatusServiceUnavailable, "busy", "Busy")
	kindIndexBuilding     = newKind(http.StatusServiceUnavailable, "index_building", "The index for this list is being built")
	kindDiskFull          = newKind(http.StatusServiceUnavailable, "disk_full", "Too little disk space for writes; reads still work")
	kindWrongClock        = newKind(http.StatusServiceUnavailable, "wrong_clock", "The leader's clock is wrong; reads still work")
	kindStopped           = newKind(http.StatusServiceUnavailable, "stopped", "This node is stopping or has stopped")
	kindCanceled          = newKind(http.StatusGatewayTimeout, "canceled", "The request was canceled")
	kindOutcomeUnknown    = newKind(http.StatusGatewayTimeout, "outcome_unknown", "The outcome of the request is unknown")
	kindTimeout           = newKind(http.StatusGatewayTimeout, "timeout", "The request timed out")
	kindKeyspaceExhausted = newKind(http.StatusInsufficientStorage, "keyspace_exhausted", "The key space has no keys left")
)

// problem is an error as the client sees it.
type problem struct {
	kind    *kind
	detail  string
	member  string // the invalid member of the body or the query, if there is one
	request string // id of a request with an unknown outcome
	wait    int    // seconds until the client may retry; 0: unknown
	link    *linkJSON
	percent *int   // of an index that is being built
	slug    string // the alias that is taken, for Shlink's API

	form *passwordForm // replaces the page for browsers
}

func (p *problem) Error() string { return p.kind.code + ": " + p.detail }

func refusef(k *kind, format string, args ...any) *problem {
	return &problem{kind: k, detail: fmt.Sprintf(format, args...)}
}

func invalidf(format string, args ...any) *problem {
	return refusef(kindInvalidRequest, format, args...)
}

// of sets the member that is invalid.
func (p *problem) of(member string) *problem {
	p.member = member
	return p
}

// problemJSON is the body of a problem (RFC 9457) with the machine-readable field code. It is also the result
// of a failed line in a batch.
type problemJSON struct {
	Type    string `json:"type"`
	Title   string `json:"title"`
	Status  int    `json:"status"`
	Detail  string `json:"detail"`
	Code    string `json:"code"`
	Request string `json:"request,omitempty"`
	Line    int    `json:"line,omitempty"`
	Percent *int   `json:"progress,omitempty"`

	Link            *linkJSON `json:"link,omitempty"`            // see earlier
	InvalidElements []string  `json:"invalidElements,omitempty"` // this and the following only in Shlink's API
	ShortCode       string    `json:"shortCode,omitempty"`
	CustomSlug      string    `json:"customSlug,omitempty"`
}

// appendTo writes p as one line of JSON. line is 0 outside batches.
func (p *problem) appendTo(buf *bytes.Buffer, line int) error {
	answer := p.asJSON()
	answer.Line = line
	return encodeTo(buf, answer)
}

func (p *problem) asJSON() problemJSON {
	return problemJSON{
		Type:   p.kind.uri,
		Title:  p.kind.title,
		Status: p.kind.status,
		Detail: p.detail,
		Code:   p.kind.code, Request: p.request, Link: p.link, Percent: p.percent,
	}
}

// encodeTo writes v as one line of JSON. It does not escape <, > and &, so URLs remain readable.
func encodeTo(buf *bytes.Buffer, v any) error {
	e := json.NewEncoder(buf)
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// writeProblem responds with the problem for err. If a response has been started, err can only mean that the
// client did not receive it, because all other errors occur earlier.
func (s *Server) writeProblem(c echo.Context, err error) {
	if c.Response().Committed {
		s.log.Debug("answer not sent", "method", c.Request().Method, "path", loggedPath(c.Request()), "request", requestID(c), "error", err)
		return
	}
	p := problemOf(c.Request(), err)
	if p.kind == kindInternal {
		s.log.Error("request failed", "method", c.Request().Method, "path", loggedPath(c.Request()), "request", requestID(c), "error", err)
	}
	s.metrics.problems.WithLabelValues(p.kind.code).Inc()
	if s.sendElsewhere(c, p.kind) {
		return
	}
	header := c.Response().Header()
	switch {
	case p.wait > 0:
		header["Retry-After"] = []string{strconv.Itoa(p.wait)}
	case p.kind.status == http.StatusServiceUnavailable:
		header["Retry-After"] = retryAfter
	}
	status := p.kind.status
	if status == http.StatusUnauthorized {
		header["Www-Authenticate"] = bearer
	}
	header["Cache-Control"] = noStore
	header["X-Content-Type-Options"], header["Referrer-Policy"] = noSniff, noReferrer
	header.Del("Content-Length") // of the response that was intended
	var buf bytes.Buffer
	contentType := typeProblem
	if path := c.Request().URL.Path; isShlink(path) {
		answer := p.forShlink()
		if answer.Type == shlinkErrors+"short-url-not-found" {
			answer.ShortCode = firstOf(pathParam(c, "key"))
		}
		status, err = answer.Status, encodeTo(&buf, answer)
	} else if p.form != nil && prefersPage(c.Request().Header) {
		contentType = typeHTML
		header["Content-Security-Policy"] = formPolicy
		err = p.form.appendPage(&buf)
	} else if !isAPI(path) && prefersPage(c.Request().Header) {
		contentType = typeHTML
		header["Content-Security-Policy"] = pagePolicy
		err = p.appendPage(&buf)
	} else {
		err = p.appendTo(&buf, 0)
	}
	if err != nil {
		s.log.Error("problem not encoded", "error", err)
	}
	if err := respond(c, status, contentType, buf.Bytes()); err != nil {
		s.log.Debug("problem not sent", "error", err)
	}
	s.discardBody(c)
}
