package status

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/cluster/certs"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// This file reports members of the cluster that clients cannot reach, because a firewall rule or a certificate is
// wrong. Clients can then use fewer nodes than the status shows.
//
// The errors in this file must not read like errNotOneCluster (addresses.go), which says that the addresses in --addr
// lead to separate clusters. For that error, the manual tells the admin to keep one cluster and give up the data of the
// others. That would be the wrong cure for a member that is merely unreachable.
//
// A failed request alone does not show that a member is unreachable: the address may also be stale, or lead to another
// cluster.

// unusable returns the error for a member's address at which requests fail. id is "" if it is not
// known which member that is.
func unusable(id, addr string, err error) error {
	return fmt.Errorf("clients cannot use %s at %s: %s", display.Printable(cmp.Or(id, "the node")), addr, reasonAt(addr, err))
}

// checkUsable returns an error if the address, at which a request has failed with fault, seems to
// be that of a member.
func checkUsable(ctx context.Context, status client.ClusterStatus, addr string, fault error) error {
	named, isFaulty := hasFaultyCertificate(fault)
	id := memberAt(ctx, status, addr)
	if id == "" && !isFaulty {
		return nil
	}
	return unusable(cmp.Or(id, named), addr, fault)
}

// hasFaultyCertificate reports whether err says that a server's certificate has expired, is not valid yet, or
// does not cover the host name that was dialed. id is the node that the certificate names, or "".
//
// Such a fault can occur on a member of this cluster. A certificate from an unknown CA does not count, because it
// suggests that the server belongs to another cluster.
func hasFaultyCertificate(err error) (id string, isFaulty bool) {
	refusal, ok := errors.AsType[*tls.CertificateVerificationError](err)
	if !ok || len(refusal.UnverifiedCertificates) == 0 {
		return "", false
	}

	isFaulty = errors.As(err, new(x509.CertificateInvalidError)) || errors.As(err, new(x509.HostnameError))
	if !isFaulty {
		return "", false
	}
	return certs.NodeID(refusal.UnverifiedCertificates[0]), true
}

// memberAt returns the id of the member that advertises addr, or "".
func memberAt(ctx context.Context, status client.ClusterStatus, addr string) string {
	host, port := splitURL(addr)

	// Members may share an IP address and differ only in their names, so equal names go first.
	var samePort []client.Node
	for _, n := range byID(status.Nodes) {
		ownHost, ownPort := splitURL(n.HTTP)
		switch {
		case n.HTTP == "", ownPort != port:
		case ownHost == host:
			return n.ID
		default:
			samePort = append(samePort, n)
		}
	}
	if len(samePort) == 0 {
		return ""
	}

	// The admin may write a name where the member advertises an IP address, or the other way round.
	ctx, cancel := context.WithTimeout(ctx, checkProbeTimeout)
	defer cancel()

	ips, _ := net.DefaultResolver.LookupHost(ctx, host)
	for _, n := range samePort {
		ownHost, _ := splitURL(n.HTTP)
		ownIPs, _ := net.DefaultResolver.LookupHost(ctx, ownHost)
		if slices.ContainsFunc(ownIPs, func(ip string) bool { return slices.Contains(ips, ip) }) {
			return n.ID
		}
	}
	return ""
}

// splitURL returns the host and the port to which a client connects.
func splitURL(addr string) (host, port string) {
	u, err := url.Parse(addr)
	if err != nil {
		return "", ""
	}

	defaultPort := "80"
	if u.Scheme == "https" {
		defaultPort = "443"
	}
	return cmp.Or(strings.ToLower(u.Hostname()), "localhost"), cmp.Or(u.Port(), defaultPort)
}
