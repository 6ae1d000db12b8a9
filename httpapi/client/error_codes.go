package client

// The values of [Error.Code], for [HasCode]. Their meanings never change, but newer nodes may
// send further codes. The page /docs of a node explains them and lists the codes of each
// request.
const (
	// The request is invalid.
	CodeInvalidRequest         = "invalid_request"
	CodeInvalidTimes           = "invalid_times"
	CodeInvalidURL             = "invalid_url"
	CodeInvalidAlias           = "invalid_alias"
	CodeInvalidReceipt         = "invalid_receipt"
	CodeInvalidKeyspace        = "invalid_keyspace"
	CodeInvalidBackup          = "invalid_backup"
	CodeIdempotencyUnsupported = "idempotency_unsupported"
	CodeInvalidIdempotencyKey  = "invalid_idempotency_key"
	CodeMethodNotAllowed       = "method_not_allowed"
	CodeNotAcceptable          = "not_acceptable"
	CodeBodyTooSlow            = "body_too_slow"
	CodeBodyTooLarge           = "body_too_large"
	CodeUnsupportedMediaType   = "unsupported_media_type"
	CodeIdempotencyMismatch    = "idempotency_mismatch"
	CodeNotSupported           = "not_supported"

	// The client may not send this request.
	CodeReceiptRequired = "receipt_required"
	CodeUnauthorized    = "unauthorized"
	CodeNotOwner        = "not_owner"
	CodeForbidden       = "forbidden"
	CodeWrongDomain     = "wrong_domain"
	CodeWrongKeyspace   = "wrong_keyspace"
	CodeCrossOrigin     = "cross_origin"
	CodePrefetchRefused = "prefetch_refused"

	CodePasswordRequired = "password_required"
	CodeWrongPassword    = "wrong_password"

	// Something does not exist, or no longer does.
	CodeNotFound         = "not_found"
	CodeLinkNotYet       = "link_not_yet"
	CodeLinkPaused       = "link_paused"
	CodeLinkNotFound     = "link_not_found"
	CodeKeyspaceNotFound = "keyspace_not_found"
	CodeDomainNotFound   = "domain_not_found"
	CodeNotInKeyspace    = "not_in_keyspace"
	CodeTokenNotFound    = "token_not_found"
	CodeWebhookNotFound  = "webhook_not_found"
	CodeRestoreNotFound  = "restore_not_found"
	CodeNodeNotFound     = "node_not_found"
	CodeLinkExpired      = "link_expired"
	CodeLinkUsedUp       = "link_used_up"
	CodeWatchGone        = "watch_gone"

	// The request conflicts with the cluster's state.
	CodeAliasTaken        = "alias_taken"
	CodeKeyNotTaken       = "key_not_taken"
	CodeKeyBound          = "key_bound"
	CodeNotReturnable     = "not_returnable"
	CodeRefused           = "refused"
	CodeUpgradePending    = "upgrade_pending"
	CodeNotRestored       = "not_restored"
	CodeNodeConflict      = "node_conflict"
	CodeSignInRefused     = "sign_in_refused"
	CodeProviderFailed    = "provider_failed"
	CodeLastAdmin         = "last_admin"
	CodeLinksDue          = "links_due"
	CodeLinkChanged       = "link_changed"
	CodeTooManyLinks      = "too_many_links"
	CodeTooManyTokens     = "too_many_tokens"
	CodeTooManyWebhooks   = "too_many_webhooks"
	CodeDomainExists      = "domain_exists"
	CodeDomainInUse       = "domain_in_use"
	CodeTooManyDomains    = "too_many_domains"
	CodeKeyspaceExists    = "keyspace_exists"
	CodeKeyspacesMeet     = "keyspaces_meet"
	CodeTooManyKeyspaces  = "too_many_keyspaces"
	CodeWrongCluster      = "wrong_cluster"
	CodeKeyspaceExhausted = "keyspace_exhausted"

	// A redeemable code is refused.
	CodeCodeMistyped       = "code_mistyped"
	CodeCodeNotIssued      = "code_not_issued"
	CodeCodeRedeemed       = "code_redeemed"
	CodeCodeExpired        = "code_expired"
	CodeCodeRevoked        = "code_revoked"
	CodeRedemptionUndone   = "redemption_undone"
	CodeRedemptionsLost    = "redemptions_lost"
	CodeTakeNotFound       = "take_not_found"
	CodeNotRedeemable      = "not_redeemable"
	CodeKeyspaceRedeemable = "keyspace_redeemable"
	CodeKeyspaceStandalone = "keyspace_standalone"

	// Nothing happened, and the request may succeed later.
	CodeTooManyRequests = "too_many_requests"
	CodeTooManyGuesses  = "too_many_guesses"
	CodeTooManyRecords  = "too_many_records"
	CodeNoLeader        = "no_leader"
	CodeIndexBuilding   = "index_building"
	CodeBusy            = "busy"
	CodeDiskFull        = "disk_full"
	CodeWrongClock      = "wrong_clock"
	CodeStopped         = "stopped"

	// The request did not finish. A mutation may have taken effect.
	CodeInternal       = "internal"
	CodeCanceled       = "canceled"
	CodeOutcomeUnknown = "outcome_unknown"
	CodeTimeout        = "timeout"
)
