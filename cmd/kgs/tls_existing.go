package main

import (
	"crypto/x509"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/cluster/certs"
)

// checkExisting checks the TLS files that already exist for a node, and returns when the node's certificate and
// the CA's certificate expire. It returns an error if the node cannot use the files, or if the certificate
// differs from what this command would create.
//
// The check does not need the CA's private key, ca.key, which admins keep elsewhere.
func (c tlsInit) checkExisting(node string) (expires, caExpires time.Time, err error) {
	files := certs.Files{
		Cert: certs.CertFile(c.dir, node),
		Key:  certs.KeyFile(c.dir, node),
		CA:   filepath.Join(c.dir, certs.CAFile),
	}
	source, err := certs.Open(files, node)
	if err != nil {
		return expires, caExpires, err
	}

	own, roots := source.Current()
	chains, err := own.Leaf.Verify(x509.VerifyOptions{Roots: roots})
	if err != nil {
		return expires, caExpires, fmt.Errorf("%s: %w", files.Cert, err)
	}

	ca := chains[0][len(chains[0])-1]
	if found := c.differences(own.Leaf, ca); len(found) > 0 {
		return expires, caExpires, fmt.Errorf("%s has %s", files.Cert, strings.Join(found, "; "))
	}
	return own.Leaf.NotAfter, ca.NotAfter, nil
}

// differences describes the flags that a certificate does not match.
func (c tlsInit) differences(cert, ca *x509.Certificate) (found []string) {
	hosts := slices.Clone(cert.DNSNames)
	for _, ip := range cert.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	if has, want := listHosts(hosts), listHosts(c.hosts); has != want {
		found = append(found, fmt.Sprintf("--hosts %q, not %q", has, want))
	}

	days := int(cert.NotAfter.Sub(cert.NotBefore) / day) // rounds down, because NotBefore is a few minutes early
	isCutShort := cert.NotAfter.Equal(ca.NotAfter) && days < c.days
	if days != c.days && !isCutShort {
		found = append(found, fmt.Sprintf("--days %d, not %d", days, c.days))
	}
	return found
}

// listHosts returns one spelling for a set of hosts, without those that every certificate has.
func listHosts(hosts []string) string {
	var list []string
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			host = ip.String()
		}
		host = strings.ToLower(host)
		if host != "localhost" && host != "127.0.0.1" && host != "::1" {
			list = append(list, host)
		}
	}

	slices.Sort(list)
	return strings.Join(slices.Compact(list), ",")
}
