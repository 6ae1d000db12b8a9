package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	observer "github.com/kgs-cluster/kgs/internal/attempt"
)

// trustsNoAddress reports whether the certificate of every address has failed verification. A single
// address may be a load balancer with other nodes behind it. So it gets several attempts, and all of the
// call's time if it has ever answered.
func (r *runningCall) trustsNoAddress() bool {
	mayFindOtherNode := len(r.errs) == 1 && (r.attempts < balancerTries || r.client.answeredAt.Load() != nil)
	return !mayFindOtherNode && r.all(isUnverified)
}

func isUnverified(err error) bool { return errors.As(err, new(*tls.CertificateVerificationError)) }

// withTrustAdvice names the option for a CA, unless a certificate has another fault.
func withTrustAdvice(ctx context.Context, err error) error {
	hasOtherFault := errors.As(err, new(x509.HostnameError)) || errors.As(err, new(x509.CertificateInvalidError))
	if !isUnverified(err) || hasOtherFault || observer.HasOwnAdvice(ctx) {
		return err
	}
	return fmt.Errorf("%w; put the cluster's CA into RootCAs of Config.TLS", err)
}
