package problem

import "net/http"

// Kind is a type of problem that clients can tell apart. Codes are part of the API and never
// change their meaning.
type Kind struct {
	Status           int
	Code, Title, URI string
}

// Kinds are all kinds in the order of their declaration.
var Kinds []*Kind

func newKind(status int, code, title string) *Kind {
	k := &Kind{status, code, title, "urn:kgs:problem:" + code}
	Kinds = append(Kinds, k)
	return k
}

var (
	InvalidRequest         = newKind(http.StatusBadRequest, "invalid_request", "Invalid request")
	InvalidTimes           = newKind(http.StatusBadRequest, "invalid_times", "The link or code would never be active")
	InvalidURL             = newKind(http.StatusBadRequest, "invalid_url", "Invalid target URL")
	InvalidAlias           = newKind(http.StatusBadRequest, "invalid_alias", "Invalid alias")
	InvalidReceipt         = newKind(http.StatusBadRequest, "invalid_receipt", "Invalid receipt")
	ReceiptRequired        = newKind(http.StatusForbidden, "receipt_required", "The key space requires the receipt that came with the key")
	InvalidKeyspace        = newKind(http.StatusBadRequest, "invalid_keyspace", "Invalid key space definition")
	InvalidBackup          = newKind(http.StatusBadRequest, "invalid_backup", "Not a sound backup")
	IdempotencyUnsupported = newKind(http.StatusBadRequest, "idempotency_unsupported", "This route does not accept an Idempotency-Key")
	InvalidIdempotencyKey  = newKind(http.StatusBadRequest, "invalid_idempotency_key", "Invalid Idempotency-Key")

	Unauthorized    = newKind(http.StatusUnauthorized, "unauthorized", "A valid token is required")
	NotOwner        = newKind(http.StatusForbidden, "not_owner", "The link belongs to another owner")
	Forbidden       = newKind(http.StatusForbidden, "forbidden", "The token's role does not allow this request")
	WrongDomain     = newKind(http.StatusForbidden, "wrong_domain", "The token is limited to one domain")
	WrongKeyspace   = newKind(http.StatusForbidden, "wrong_keyspace", "The token is limited to one key space")
	CrossOrigin     = newKind(http.StatusForbidden, "cross_origin", "Cross-origin request refused")
	PrefetchRefused = newKind(http.StatusForbidden, "prefetch_refused", "Links with limited visits cannot be prefetched")

	PasswordRequired = newKind(http.StatusForbidden, "password_required", "The link needs a password")
	WrongPassword    = newKind(http.StatusForbidden, "wrong_password", "Wrong password")

	SignInRefused  = newKind(http.StatusForbidden, "sign_in_refused", "You are not signed in")
	ProviderFailed = newKind(http.StatusBadGateway, "provider_failed", "The identity provider does not work")

	NotFound         = newKind(http.StatusNotFound, "not_found", "Not found")
	LinkNotYet       = newKind(http.StatusNotFound, "link_not_yet", "The link is not active yet")
	LinkPaused       = newKind(http.StatusNotFound, "link_paused", "The link is paused")
	LinkNotFound     = newKind(http.StatusNotFound, "link_not_found", "No such link")
	KeyspaceNotFound = newKind(http.StatusNotFound, "keyspace_not_found", "No such key space")
	DomainNotFound   = newKind(http.StatusNotFound, "domain_not_found", "No such domain")
	NotInKeyspace    = newKind(http.StatusNotFound, "not_in_keyspace", "Not a key of this key space")
	TokenNotFound    = newKind(http.StatusNotFound, "token_not_found", "No such token")
	WebhookNotFound  = newKind(http.StatusNotFound, "webhook_not_found", "No such webhook")
	RestoreNotFound  = newKind(http.StatusNotFound, "restore_not_found", "No such restore")
	NodeNotFound     = newKind(http.StatusNotFound, "node_not_found", "No such node")
	MethodNotAllowed = newKind(http.StatusMethodNotAllowed, "method_not_allowed", "Method not allowed")

	NotAcceptable = newKind(http.StatusNotAcceptable, "not_acceptable", "No acceptable response format")

	LinkExpired = newKind(http.StatusGone, "link_expired", "The link has expired")
	LinkUsedUp  = newKind(http.StatusGone, "link_used_up", "The link has reached its visit limit")
	WatchGone   = newKind(http.StatusGone, "watch_gone", "These changes are no longer available")

	AliasTaken       = newKind(http.StatusConflict, "alias_taken", "The alias is already in use")
	LinksDue         = newKind(http.StatusConflict, "links_due", "Expired links would be deleted")
	LinkChanged      = newKind(http.StatusConflict, "link_changed", "The link was changed in the meantime")
	KeyNotTaken      = newKind(http.StatusConflict, "key_not_taken", "The key was not taken, or was retired")
	KeyBound         = newKind(http.StatusConflict, "key_bound", "The key is or was bound to a link")
	NotReturnable    = newKind(http.StatusConflict, "not_returnable", "A key cannot be returned")
	Refused          = newKind(http.StatusConflict, "refused", "The cluster refused the change")
	UpgradePending   = newKind(http.StatusConflict, "upgrade_pending", "All nodes must be upgraded first")
	NotRestored      = newKind(http.StatusConflict, "not_restored", "The backup was not restored; nothing changed")
	NodeConflict     = newKind(http.StatusConflict, "node_conflict", "Node identity conflict")
	LastAdmin        = newKind(http.StatusConflict, "last_admin", "The last admin token cannot be revoked")
	TooManyLinks     = newKind(http.StatusConflict, "too_many_links", "The owner has reached the token's link limit")
	TooManyTokens    = newKind(http.StatusConflict, "too_many_tokens", "Too many tokens")
	DomainExists     = newKind(http.StatusConflict, "domain_exists", "The domain already exists")
	DomainInUse      = newKind(http.StatusConflict, "domain_in_use", "The domain is in use")
	TooManyDomains   = newKind(http.StatusConflict, "too_many_domains", "Too many domains")
	KeyspaceExists   = newKind(http.StatusConflict, "keyspace_exists", "A different key space has this name")
	KeyspacesMeet    = newKind(http.StatusConflict, "keyspaces_meet", "The key space overlaps with another one")
	TooManyKeyspaces = newKind(http.StatusConflict, "too_many_keyspaces", "Too many key spaces")
	WrongCluster     = newKind(http.StatusConflict, "wrong_cluster", "The node belongs to another cluster")

	TooManyWebhooks = newKind(http.StatusConflict, "too_many_webhooks", "Too many webhooks")

	CodeMistyped       = newKind(http.StatusBadRequest, "code_mistyped", "The code is mistyped")
	CodeNotIssued      = newKind(http.StatusNotFound, "code_not_issued", "The code was not issued")
	TakeNotFound       = newKind(http.StatusNotFound, "take_not_found", "No such take")
	CodeExpired        = newKind(http.StatusGone, "code_expired", "The code has expired")
	CodeRevoked        = newKind(http.StatusGone, "code_revoked", "The code was revoked")
	CodeRedeemed       = newKind(http.StatusConflict, "code_redeemed", "The code has no use left")
	RedemptionUndone   = newKind(http.StatusConflict, "redemption_undone", "This reference was undone")
	RedemptionsLost    = newKind(http.StatusConflict, "redemptions_lost", "Redemptions may have been lost")
	NotRedeemable      = newKind(http.StatusConflict, "not_redeemable", "The key space was not created as redeemable")
	KeyspaceRedeemable = newKind(http.StatusConflict, "keyspace_redeemable", "The key space is redeemable")
	KeyspaceStandalone = newKind(http.StatusConflict, "keyspace_standalone", "The key space is standalone")
	TooManyGuesses     = newKind(http.StatusTooManyRequests, "too_many_guesses", "Too many codes that were not issued")

	BodyTooSlow          = newKind(http.StatusRequestTimeout, "body_too_slow", "The request body arrived too slowly")
	BodyTooLarge         = newKind(http.StatusRequestEntityTooLarge, "body_too_large", "The request body is too large")
	UnsupportedMediaType = newKind(http.StatusUnsupportedMediaType, "unsupported_media_type", "Unsupported media type")
	IdempotencyMismatch  = newKind(http.StatusUnprocessableEntity, "idempotency_mismatch", "The Idempotency-Key was used with a different request")
	TooManyRequests      = newKind(http.StatusTooManyRequests, "too_many_requests", "Too many requests")
	TooManyRecords       = newKind(http.StatusTooManyRequests, "too_many_records", "Too many idempotency keys are stored")

	NotSupported = newKind(http.StatusNotImplemented, "not_supported", "Not supported by kgs")

	Internal          = newKind(http.StatusInternalServerError, "internal", "Internal error")
	NoLeader          = newKind(http.StatusServiceUnavailable, "no_leader", "The cluster has no leader")
	Busy              = newKind(http.StatusServiceUnavailable, "busy", "Busy")
	IndexBuilding     = newKind(http.StatusServiceUnavailable, "index_building", "The index for this list is being built")
	DiskFull          = newKind(http.StatusServiceUnavailable, "disk_full", "Too little disk space for writes; reads still work")
	WrongClock        = newKind(http.StatusServiceUnavailable, "wrong_clock", "The leader's clock is wrong; reads still work")
	Stopped           = newKind(http.StatusServiceUnavailable, "stopped", "This node is stopping or has stopped")
	Canceled          = newKind(http.StatusGatewayTimeout, "canceled", "The request was canceled")
	OutcomeUnknown    = newKind(http.StatusGatewayTimeout, "outcome_unknown", "The outcome of the request is unknown")
	Timeout           = newKind(http.StatusGatewayTimeout, "timeout", "The request timed out")
	KeyspaceExhausted = newKind(http.StatusInsufficientStorage, "keyspace_exhausted", "The key space has no keys left")
)
