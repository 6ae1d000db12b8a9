package mux

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/kgs-cluster/kgs/cluster/certs"
	"github.com/kgs-cluster/kgs/cluster/pb"
)

// If TLS is configured, the handshake of handshake.go runs inside it. Both sides use TLS 1.3 and present a
// certificate. The table shows what is checked about the other side's certificate, and who checks it when:
//
//	issued by the cluster's CA        both sides, in the TLS handshake
//	issued for a node                 the dialer in the TLS handshake, before it
//	                                  sends anything; the acceptor after the Hello
//	issued for the node that the      both sides, after the Hello
//	other side claims to be
//
// The acceptor delays the last two checks so that it can explain a failure in its Welcome message, which a TLS
// alert could not do. A peer whose certificate fails these checks learns nothing else about this node.
//
// There is no TLS session resumption, so each new connection is checked against the current certificate files. Open
// connections stay open when certificates change or expire.

// Credentials are the certificate of a node with TLS and the roots that it trusts.
type Credentials interface {
	// Current returns this node's certificate and the roots for the certificates of others. It
	// is called concurrently, once for each connection.
	Current() (own *tls.Certificate, roots *x509.CertPool)
}

// TLS errors that an operator can fix.
var (
	errPeerIsPlain = errors.New("it does not use TLS, but this node does: start both with TLS files, or both without")
	errPeerHasTLS  = errors.New("it uses TLS, but this node does not: start both with TLS files, or both without")
	errUnverified  = errors.New("this node does not accept its certificate: it must be issued by the cluster's CA and still be valid")
	errNotAccepted = errors.New("it does not accept this node's certificate: both nodes need the cluster's CA and a correct clock")
	errNoNode      = errors.New("its certificate was not issued for a node: it needs the URI kgs://node/ID as a subject alternative name")
	errHandshake   = errors.New("the TLS handshake failed; the log of that node may say why")
)

// tlsError: a connection could not be secured. This is not a RefusedError, because files and
// clocks can be fixed while a node runs, so callers should keep trying.
type tlsError struct {
	addr   string // of the other side
	kind   error  // one of the above
	detail error  // may be nil
}

func (e *tlsError) Error() string {
	text := fmt.Sprintf("TLS with %s: %s", e.addr, e.kind)
	if e.detail != nil {
		text += " (" + e.detail.Error() + ")"
	}
	return text
}

func (e *tlsError) Unwrap() []error { return []error{e.kind, e.detail} }

// IsTLSMismatch reports whether a dial has reached a node whose TLS settings do not fit those
// of this one.
func IsTLSMismatch(err error) bool {
	e, ok := errors.AsType[*tlsError](err)
	return ok && e.kind != errHandshake
}

// secure starts TLS on a connection that has a deadline. Without credentials it returns the
// connection unchanged.
func (m *Mux) secure(conn *trackedConn, addr string, dialed bool) (net.Conn, error) {
	if m.cfg.TLS == nil {
		return conn, nil
	}

	own, roots := m.cfg.TLS.Current()
	config := &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{*own},
		SessionTicketsDisabled: true,
		// VerifyConnection makes all checks on both sides. The default verification would check
		// host names, which do not matter here.
		InsecureSkipVerify: true,
		ClientAuth:         tls.RequireAnyClientCert,
		VerifyConnection:   func(s tls.ConnectionState) error { return checkChain(s.PeerCertificates, roots, dialed) },
	}
	if dialed {
		secured := tls.Client(conn, config)
		return secured, explainTLS(addr, secured.Handshake())
	}

	secured := tls.Server(conn, config)
	err := secured.Handshake()
	plain, _ := errors.AsType[tls.RecordHeaderError](err)
	switch head := plain.RecordHeader[:]; {
	case string(head[:len(magic)]) == magic:
		tellPlainly(conn)
	case isHTTP(head):
		return nil, refuseHTTP(conn)
	}
	return secured, explainTLS(addr, err)
}

// checkChain checks the certificate of a peer within the TLS handshake.
func checkChain(chain []*x509.Certificate, roots *x509.CertPool, dialed bool) error {
	use := x509.ExtKeyUsageClientAuth
	if dialed {
		use = x509.ExtKeyUsageServerAuth
	}
	if _, err := certs.Verify(chain, roots, use); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
	}
	if dialed && certs.NodeID(chain[0]) == "" {
		return errNoNode
	}
	return nil
}

// explainTLS translates an error of crypto/tls for the operator of the nodes.
func explainTLS(addr string, err error) error {
	var unverified *tls.CertificateVerificationError
	var op *net.OpError
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(tls.RecordHeaderError)):
		return &tlsError{addr, errPeerIsPlain, nil}
	case errors.As(err, &unverified):
		return &tlsError{addr, errUnverified, unverified.Err}
	case errors.Is(err, errNoNode):
		return &tlsError{addr, errNoNode, nil}
	case errors.As(err, &op) && op.Op == "remote error":
		return &tlsError{addr, errNotAccepted, op.Err}
	}

	return &tlsError{addr, errHandshake, err}
}

// checkCertificate checks that the peer's certificate was issued for the node that it claims to
// be. Without TLS it checks nothing.
func (m *Mux) checkCertificate(conn net.Conn, peer Identity) error {
	secured, ok := conn.(*tls.Conn)
	if !ok {
		return nil
	}
	switch id := certs.NodeID(secured.ConnectionState().PeerCertificates[0]); id {
	case peer.NodeID:
		return nil
	case "":
		return errNoNode
	default:
		return fmt.Errorf("it claims to be %s, but has the certificate of %s: give each node its own", peer.NodeID, id)
	}
}

// CertifiedID returns the node id in the certificate that is shown at addr, or "". It is for
// callers that have no certificates, and verifies nothing: the result must grant no right.
func CertifiedID(network Dialer, addr string, timeout time.Duration) (id string) {
	conn, err := network.Dial(addr, timeout)
	if err != nil {
		return ""
	}
	defer conn.Close()

	if conn.SetDeadline(time.Now().Add(timeout)) != nil {
		return ""
	}
	config := &tls.Config{
		MinVersion:         tls.VersionTLS13,
		InsecureSkipVerify: true,
		VerifyConnection: func(s tls.ConnectionState) error {
			id = certs.NodeID(s.PeerCertificates[0])
			return errUnverified
		},
	}
	_ = tls.Client(conn, config).Handshake() // it always fails
	return id
}

// isTLS reports whether the first bytes of a connection are those of a TLS handshake.
func isTLS(head []byte) bool { return head[0] == 22 && head[1] == 3 }

// refuseTLS refuses a peer that begins a TLS handshake on a port without TLS. head is the start of the peer's
// first message, which the caller has already read. refuseTLS reads the rest of that message too, because closing
// a connection with unread data would reset it before the peer has read the refusal.
func refuseTLS(conn net.Conn, head []byte) error {
	if n := binary.BigEndian.Uint16(head[3:]); n <= maxHandshakeSize {
		_, _ = io.CopyN(io.Discard, conn, int64(n))
	}
	tellPlainly(conn)
	return &tlsError{conn.RemoteAddr().String(), errPeerHasTLS, nil}
}

// onlyOneHasTLS is the refusal of tellPlainly. Identify recognizes a node by this text, so it must not
// change.
const onlyOneHasTLS = "one of the two nodes uses TLS and the other does not: start all nodes with TLS files, or all without"

// tellPlainly refuses a connection on which only one of the two nodes uses TLS, and says so in an unencrypted
// message. A dialer without TLS reports the message's text. A dialer with TLS cannot decode the message, but learns
// from the unencrypted bytes that this node does not use TLS. Write errors are ignored, because the dialer may be
// gone.
func tellPlainly(conn net.Conn) {
	_ = writeMessage(conn, nil, &pb.Welcome{Refusal: onlyOneHasTLS})
}
