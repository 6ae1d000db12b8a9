package client

import "time"

// Option modifies a single call.
type Option func(*options)

type options struct {
	idempotencyKey string
	local          bool
	readAhead      bool
	receiptAdvice  bool
	floors         []string
	terms          CodeTerms
	hold           time.Duration // of a read; see call

	restoreProgress func(RestoreJob)
}

// WithIdempotencyKey sets the idempotency key of a mutation. All mutations with the same key
// within a day take effect once.
func WithIdempotencyKey(key string) Option {
	return func(o *options) { o.idempotencyKey = key }
}

// WithLocalRead lets the node answer a read from its own state. That needs no leader, but may
// lag behind.
func WithLocalRead() Option {
	return func(o *options) { o.local = true }
}

// WithReceiptAdvice makes Take set Keys.LinksNeedNoReceipt. The node then takes longer to answer.
func WithReceiptAdvice() Option {
	return func(o *options) { o.receiptAdvice = true }
}

func optionsOf(opts []Option) (o options) {
	for _, opt := range opts {
		opt(&o)
	}
	return o
}
