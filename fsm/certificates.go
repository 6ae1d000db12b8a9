package fsm

import (
	"errors"

	"github.com/kgs-cluster/kgs/fsm/internal/admin/certificates"
)

// ErrCertificatesLocked refuses a change of certificates whose sender does not hold their lock.
var ErrCertificatesLocked = errors.New("another node has taken the lock of the certificates")

// CertificateSet is an immutable copy of the certificates from an ACME CA, with their private keys.
type CertificateSet = certificates.Set

// Certificates returns the current certificates without taking a lock.
func (m *Machine) Certificates() *CertificateSet { return m.certificates.Published() }
