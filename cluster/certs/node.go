package certs

import (
	"cmp"
	"crypto/x509"
	"net/url"
	"slices"
	"strings"
	"time"
)

// NodeURI returns the subject alternative name in the certificate of a node.
func NodeURI(id string) *url.URL {
	return &url.URL{Scheme: "kgs", Host: "node", Path: "/" + id}
}

// NodeID returns the id of the node for which a certificate was issued, or "" if
// it names no node or several.
func NodeID(c *x509.Certificate) string {
	found := ""
	for _, uri := range c.URIs {
		if uri.Scheme != "kgs" || uri.Host != "node" {
			continue
		}
		id := strings.TrimPrefix(uri.Path, "/")
		if found != "" || uri.String() != NodeURI(id).String() {
			return ""
		}
		found = id
	}
	return found
}

// Verify checks that a certificate chain, given with the leaf first, leads to one of the roots and is valid now
// for the given use. It returns the earliest expiry of any certificate in the verified chain. It ignores host
// names.
func Verify(chain []*x509.Certificate, roots *x509.CertPool, use x509.ExtKeyUsage) (expires time.Time, err error) {
	verified, err := longestChain(chain, roots, use)
	if err != nil {
		return time.Time{}, err
	}
	return firstEnd(verified), nil
}

// longestChain returns the path from the leaf to a root that stays valid longest.
func longestChain(chain []*x509.Certificate, roots *x509.CertPool, use x509.ExtKeyUsage) ([]*x509.Certificate, error) {
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{use}}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}

	verified, err := chain[0].Verify(options)
	if err != nil {
		return nil, err
	}

	// A leaf for six days ends all paths at once, but a renewed CA is not due, unlike its previous
	// certificate.
	return slices.MaxFunc(verified, func(a, b []*x509.Certificate) int {
		return cmp.Or(firstEnd(a).Compare(firstEnd(b)), renewalDue(a...).Compare(renewalDue(b...)))
	}), nil
}

func firstEnd(chain []*x509.Certificate) time.Time {
	return slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }).NotAfter
}

// maxNotice is how long before its end a certificate with a long lifetime is due for renewal.
const maxNotice = 14 * 24 * time.Hour

// renewalDue returns when the first of the certificates should be renewed.
func renewalDue(chain ...*x509.Certificate) time.Time {
	var dates []time.Time
	for _, c := range chain {
		notice := min(maxNotice, c.NotAfter.Sub(c.NotBefore)/3)
		dates = append(dates, c.NotAfter.Add(-notice))
	}
	return slices.MinFunc(dates, time.Time.Compare)
}
