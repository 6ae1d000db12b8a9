package dev

import (
	"crypto/tls"
	"fmt"
	"path/filepath"
	"time"

	"github.com/kgs-cluster/kgs/cluster/certs"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
)

// certLife is how long the nodes' certificates are valid.
const certLife = 825 * 24 * time.Hour

// certDir returns the directory for the CA and the certificates, or "" without TLS.
func (c config) certDir() string {
	if !c.tls {
		return ""
	}
	return filepath.Join(c.dataDir, "tls")
}

// createCerts creates missing certificates.
func (c config) createCerts() error {
	if !c.tls {
		return nil
	}

	authority, _, err := certs.OpenAuthority(c.certDir())
	if err != nil {
		return err
	}

	for i := range c.nodes {
		id := nodeName(i)
		if authority.Has(id) {
			continue
		}
		if _, err := authority.Issue(id, nil, certLife); err != nil {
			return fmt.Errorf("certificate of %s: %w", id, err)
		}
	}

	return nil
}

// tlsConfig returns the TLS configuration for connections to the node, or nil without TLS.
func (n node) tlsConfig() (*tls.Config, error) {
	if n.certDir == "" {
		return nil, nil
	}
	return remote.TrustCA(filepath.Join(n.certDir, certs.CAFile))
}
