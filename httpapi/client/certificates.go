package client

import (
	"context"
	"net/http"
	"time"
)

// The values of Certificate.State.
const (
	CertificatePending       = "pending"        // the first order has not ended yet
	CertificateValid         = "valid"          // nothing needs to be done
	CertificateRenewalFailed = "renewal_failed" // still valid, but the last order has failed
	CertificateFailed        = "failed"         // there is none, and the last order has failed
	CertificateExpired       = "expired"        // browsers refuse it
	CertificateUnsupported   = "unsupported"    // the name cannot have one
)

// Certificate is the state of a domain's certificate from an ACME CA.
type Certificate struct {
	Name      string    `json:"name"` // for the default domain, the host of the base URL
	State     string    `json:"state"`
	ExpiresAt time.Time `json:"expires_at,omitzero"`
	Cause     string    `json:"cause,omitempty"`  // why the last order failed, such as "dns"
	Detail    string    `json:"detail,omitempty"` // for people
	RetryAt   time.Time `json:"retry_at,omitzero"`
}

// RetryCertificate ends the wait after a failed order for a domain's certificate. It does not
// wait for the new order.
func (c *Client) RetryCertificate(ctx context.Context, domain string, opts ...Option) (Domain, error) {
	return write[Domain](ctx, c, http.MethodPost, domainPath(domain)+"/certificate/retry", struct{}{}, opts)
}
