package mux

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/cluster/pb"
)

// Every connection between nodes begins with a handshake of three messages. They are protobuf messages of package
// kgs.cluster.v1. Each is at most 4 KiB long, and is preceded by its length as a big-endian uint16.
//
//	dialer   -> "KGS1" kind Hello
//	acceptor -> Welcome, with its own Hello or a refusal; after a refusal, it closes the connection
//	dialer   -> Verdict, immediately followed by the data of the connection
//
// With TLS (tls.go), the handshake takes place inside the TLS connection.
//
// The Verdict tells the acceptor whether the dialer refuses it, and why, so that both sides can log the same
// reason. It costs no extra round trip, because the dialer does not wait for an answer.

const (
	protocolName     = "KGS"
	protocolVersion  = '1'
	magic            = protocolName + string(protocolVersion)
	maxHandshakeSize = 4 << 10
	maxReason        = 1 << 10 // maximum length of a refusal's text in bytes
)

// RefusedError means that one of two nodes refused the connection in the handshake. A retry only helps after
// something has changed on one of the nodes. Although this package is internal, package cluster exports the type
// through an alias, so every exported field and method is public API.
type RefusedError struct {
	Addr   string // of the other side
	Reason string
	ByPeer bool  // the other side refused; otherwise this one
	Unsure bool  // the other side has not caught up yet and may accept later
	Alien  bool  // the other side belongs to another cluster
	Err    error // this side's reason, or a verdict against it; otherwise nil
}

func (e *RefusedError) Error() string {
	if e.ByPeer {
		return fmt.Sprintf("%s refused the connection: %s", e.Addr, e.Reason)
	}
	return fmt.Sprintf("connection to %s refused: %s", e.Addr, e.Reason)
}

func (e *RefusedError) Unwrap() error { return e.Err }

var errNotKGS = errors.New("the other side does not speak the protocol of kgs nodes")

// IsOtherProtocol reports whether a dial has reached something other than a cluster port, such as
// the HTTP port of a node.
func IsOtherProtocol(err error) bool { return errors.Is(err, errNotKGS) }

// offerHandshake is the dialer's side of the handshake. conn has a deadline, which is removed
// on success.
func (m *Mux) offerHandshake(conn net.Conn, kind Kind, wanted, addr string) (identity.Handshake, error) {
	h := identity.Handshake{Raft: kind == Raft, Dialed: addr, Wanted: wanted}
	welcome, err := m.sayHello(conn, kind, wanted)
	switch {
	case err != nil && m.cfg.TLS != nil:
		return h, explainTLS(addr, err) // the acceptor only checks the certificate after the dialer has finished its part of TLS
	case err != nil:
		return h, fmt.Errorf("handshake with %s: %w", addr, err)
	}

	h.PeerRefusal = decodeRefusal(welcome.Refusal, welcome.Unsure, welcome.Ground)
	if welcome.Hello == nil && h.PeerRefusal != nil { // it does not say who it is
		h.PeerRefusal.Reason = identity.Unspecified
		return h, refusedError(addr, h)
	}

	peer := identityOf(welcome.Hello)
	if err := m.checkCertificate(conn, peer); err != nil {
		var verdict pb.Verdict
		verdict.Refusal = reasonOf(err)
		_ = writeMessage(conn, nil, &verdict) // the connection ends anyway
		return identity.Handshake{}, &RefusedError{Addr: addr, Reason: verdict.Refusal, Err: err}
	}

	h.Peer = peer
	h.OwnRefusal = m.cfg.Check(h)
	if h.OwnRefusal != nil && h.OwnRefusal.Reason == identity.WrongNode && h.PeerRefusal != nil {
		h.PeerRefusal = nil // whatever it says, it is not the node that was asked
	} else if h.PeerRefusal == nil {
		var verdict pb.Verdict
		verdict.Refusal, verdict.Unsure, verdict.Ground = encodeRefusal(h.OwnRefusal)
		if err := writeMessage(conn, nil, &verdict); err != nil {
			return h, fmt.Errorf("handshake with %s: %w", addr, err)
		}
	}

	return h, m.conclude(conn, addr, h)
}

// sayHello sends the dialer's Hello, and returns the answer.
func (m *Mux) sayHello(conn net.Conn, kind Kind, wanted string) (*pb.Welcome, error) {
	head := append([]byte(magic), byte(kind))
	if err := writeMessage(conn, head, helloOf(m.cfg.Self(), wanted)); err != nil {
		return nil, err
	}

	welcome := &pb.Welcome{}
	return welcome, readMessage(conn, welcome)
}

// conclude ends a handshake in which the peer has shown who it is.
func (m *Mux) conclude(conn net.Conn, addr string, h identity.Handshake) error {
	var err error
	if m.cfg.AfterHandshake != nil {
		err = m.cfg.AfterHandshake(h)
	}
	switch {
	case !h.Accepted():
		return refusedError(addr, h)
	case err != nil:
		return &RefusedError{Addr: addr, Reason: reasonOf(err), Err: err}
	}
	return conn.SetDeadline(time.Time{})
}

func refusedError(addr string, h identity.Handshake) *RefusedError {
	if r := h.PeerRefusal; r != nil {
		return &RefusedError{
			Addr:   addr,
			Reason: r.Plain(),
			ByPeer: true,
			Unsure: !r.Final,
			Alien:  r.Reason == identity.OtherCluster,
		}
	}
	return &RefusedError{Addr: addr, Reason: h.OwnRefusal.Plain(), Err: h.OwnRefusal}
}

// answerHandshake is the acceptor's side of the handshake. conn has a deadline, which is
// removed on success.
func (m *Mux) answerHandshake(conn net.Conn) (kind Kind, peer Identity, err error) {
	var head [len(magic) + 1]byte
	if _, err := io.ReadFull(conn, head[:]); err != nil {
		return 0, peer, err
	}
	if m.cfg.TLS == nil && isTLS(head[:]) {
		return 0, peer, refuseTLS(conn, head[:])
	}
	if isHTTP(head[:]) {
		return 0, peer, refuseHTTP(conn)
	}

	if version := head[len(magic)-1]; string(head[:len(magic)-1]) == protocolName &&
		version > protocolVersion &&
		version <= 'Z' {
		return 0, peer, m.refuseVersion(conn, version)
	}

	kind = Kind(head[len(magic)])
	if string(head[:len(magic)]) != magic || m.queues[kind] == nil {
		return 0, peer, errNotKGS
	}

	var hello pb.Hello
	if err := readMessage(conn, &hello); err != nil {
		return 0, peer, err
	}

	peer = identityOf(&hello)
	addr := conn.RemoteAddr().String()
	err = m.checkCertificate(conn, peer)
	if err == nil && m.cfg.Admit != nil {
		err = m.cfg.Admit(peer)
	}
	if err != nil {
		refused := &RefusedError{Addr: addr, Reason: reasonOf(err), Err: err}
		return 0, peer, errors.Join(refused, writeMessage(conn, nil, &pb.Welcome{Refusal: refused.Reason}))
	}

	h := identity.Handshake{Peer: peer, Raft: kind == Raft, Wanted: hello.Wanted}
	h.OwnRefusal = m.cfg.Check(h)
	welcome := &pb.Welcome{Hello: helloOf(m.cfg.Self(), "")}
	welcome.Refusal, welcome.Unsure, welcome.Ground = encodeRefusal(h.OwnRefusal)
	if err := writeMessage(conn, nil, welcome); err != nil {
		return 0, peer, err
	}

	if h.OwnRefusal == nil {
		var verdict pb.Verdict
		if err := readMessage(conn, &verdict); err != nil {
			return 0, peer, err
		}
		h.PeerRefusal = decodeRefusal(verdict.Refusal, verdict.Unsure, verdict.Ground)
	}

	err = m.conclude(conn, addr, h)
	if h.OwnRefusal.IsFarewell() || h.PeerRefusal.IsFarewell() || errors.Is(err, identity.ErrEnding) {
		err = farewellError{err}
	}
	return kind, peer, err
}

// farewellError is a refusal that needs no admin.
type farewellError struct{ error }

func (e farewellError) Unwrap() error { return e.error }

var errVersion = errors.New("unknown version of the protocol between nodes")

// refuseVersion refuses a newer protocol version with a message of this one. Newer programs
// must be able to read a Welcome of version 1, so that both sides can report the reason.
func (m *Mux) refuseVersion(conn net.Conn, version byte) error {
	self := m.cfg.Self().NodeID
	refusal := fmt.Errorf("%w: a node uses version %c, %s knows up to %c; upgrade %s first", errVersion, version, self, protocolVersion, self)
	if err := readMessage(conn, &pb.Hello{}); err != nil { // unread data would reset the connection
		return err
	}
	if err := writeMessage(conn, nil, &pb.Welcome{Refusal: reasonOf(refusal)}); err != nil {
		return err
	}
	return &RefusedError{Addr: conn.RemoteAddr().String(), Reason: reasonOf(refusal), Err: refusal}
}

// writeMessage sends head and m in one write.
func writeMessage(conn io.Writer, head []byte, m proto.Message) error {
	body, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	if len(body) > maxHandshakeSize {
		return fmt.Errorf("handshake message of %d bytes", len(body))
	}
	buf := binary.BigEndian.AppendUint16(head, uint16(len(body)))
	_, err = conn.Write(append(buf, body...))
	return err
}

// readMessage reads exactly one message and nothing after it.
func readMessage(conn io.Reader, m proto.Message) error {
	var size [2]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return err
	}

	n := binary.BigEndian.Uint16(size[:])
	if n > maxHandshakeSize {
		return errNotKGS
	}

	body := make([]byte, n)
	if _, err := io.ReadFull(conn, body); err != nil {
		return err
	}
	if err := proto.Unmarshal(body, m); err != nil {
		return fmt.Errorf("%w: %w", errNotKGS, err)
	}
	return nil
}
