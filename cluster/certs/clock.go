package certs

import (
	"crypto/x509"
	"errors"
	"fmt"
	"time"
)

// explainDates returns a better error if Verify has failed for the dates of a certificate in the
// chain, and otherwise nil.
func explainDates(file string, err error) error {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	if !ok || invalid.Reason != x509.Expired {
		return nil
	}

	what := "TLS certificate " + file
	if invalid.Cert.IsCA {
		what = "the CA of " + what
	}
	return datesError(what, invalid.Cert)
}

// datesError describes a certificate that is not valid now. A machine that has just booted is more
// likely to have a clock in the past than a certificate from the future.
func datesError(what string, cert *x509.Certificate) error {
	now := time.Now()
	format := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }

	if now.After(cert.NotAfter) {
		return fmt.Errorf("%s expired at %s: renew it, unless this machine's clock is wrong, which says %s",
			what, format(cert.NotAfter), format(now))
	}
	return fmt.Errorf("is this machine's clock right? It says %s, and %s is not yet valid, only from %s; "+
		"set the clock, or wait for NTP; if it is right, check that of the machine that made the certificate",
		format(now), what, format(cert.NotBefore))
}
