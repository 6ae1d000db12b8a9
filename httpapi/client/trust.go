package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	observer "github.com/kgs-cluster/kgs/internal/attempt"
)

// trustsNoAddress reports whether the call should give up because the TLS certificate of every address has failed
// verification.
//
// A client with only one address does not give up at once. The address may be a load balancer, and another node behind
// it may have a valid certificate. So if the address has ever answered, the call keeps trying until its deadline. If
// not, the call gives up after four attempts (balancerTries).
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
