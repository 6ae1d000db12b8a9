package mux

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster/pb"
)

// The handshake. Numbers are big-endian. Messages are protobuf messages of package
// kgs.cluster.v1, each after its length as a uint16, at most 4 KiB:
//
//	dialer   -> "KGS1" kind Hello
//	acceptor -> Welcome, with its own Hello or a refusal, after which it closes the connection
//	dialer   -> Verdict, immediately followed by the data of the connection
//
// With TLS (tls.go), the handshake takes place inside the TLS connection.
//
// The Verdict costs no round trip. It tells the acceptor if and why the dialer refuses it, so
// that both sides log the same reason.

const (
	protocolName     = "KGS"
	protocolVersion  = '1'
	magic            = protocolName + string(protocolVersion)
	maxHandshakeSize = 4 << 10
	maxReason        = 1 << 10 // maximum length of a refusal's text in bytes
)

// Identity is what a node sends about itself on each connection.
type Identity struct {
	ClusterID string // "" until the node knows its cluster
	NodeID    string
	DiskID    string // identifies its data directory, and so tells a node from its predecessor with a lost disk
	// MemberAt and MemberTerm are the position of the log entry up to which its own state lists
	// it as a member with this disk; 0 if it is not listed.
	MemberAt, MemberTerm uint64
	// Began is when its process started, and BeganBefore when the previous one did, as recorded
	// in the data directory: Unix milliseconds that never decrease. 0: unknown.
	Began, BeganBefore uint64
}

func (id Identity) hello() *pb.Hello {
	return &pb.Hello{ClusterId: id.ClusterID, NodeId: id.NodeID, DiskId: id.DiskID, MemberAt: id.MemberAt, MemberTerm: id.MemberTerm, Began: id.Began, BeganBefore: id.BeganBefore}
}

func identityOf(h *pb.Hello) Identity {
	return Identity{ClusterID: h.GetClusterId(), NodeID: h.GetNodeId(), DiskID: h.GetDiskId(), MemberAt: h.GetMemberAt(), MemberTerm: h.GetMemberTerm(), Began: h.GetBegan(), BeganBefore: h.GetBeganBefore()}
}

// RefusedError: one side refused the connection of the other. Retrying only helps after
// something has changed on one of them.
type RefusedError struct {
	Addr   string // of the other side
	Reason string
	ByPeer bool  // the other side refused; otherwise this one
	Unsure bool  // the other side has not caught up yet and may accept later
	Alien  bool  // the other side belongs to another cluster
	Err    error // this side's reason; nil if ByPeer
}

func (e *RefusedError) Error() string {
	if e.ByPeer {
		return fmt.Sprintf("%s refused the connection: %s", e.Addr, e.Reason)
	}
	return fmt.Sprintf("connection to %s refused: %s", e.Addr, e.Reason)
}

func (e *RefusedError) Unwrap() error { return e.Err }

var errNotKGS = errors.New("the other side does not speak the protocol of kgs nodes")

// offerHandshake is the dialer's side of the handshake. conn has a deadline, which is removed
// on success.
func (m *Mux) offerHandshake(conn net.Conn, kind Kind, want, addr string) (peer Identity, err error) {
	head := append([]byte(magic), byte(kind))
	var welcome pb.Welcome
	err = writeMessage(conn, head, m.cfg.Self().hello())
	if err == nil {
		err = readMessage(conn, &welcome)
	}
	switch {
	case err != nil && m.cfg.TLS != nil:
		return peer, explainTLS(addr, err) // the acceptor only checks the certificate after the dialer has finished its part of TLS
	case err != nil:
		return peer, fmt.Errorf("handshake with %s: %w", addr, err)
	}
	if reason := welcome.GetRefusal(); reason != "" {
		own, its := m.cfg.Self().ClusterID, welcome.GetHello().GetClusterId()
		return peer, &RefusedError{Addr: addr, Reason: reason, ByPeer: true, Unsure: welcome.Unsure, Alien: own != "" && its != "" && own != its}
	}
	peer = identityOf(welcome.GetHello())
	refusal := m.checkCertificate(conn, peer)
	if refusal == nil && want != "" && peer.NodeID != want {
		refusal = fmt.Errorf("%s answers at the address of %s", peer.NodeID, want)
	}
	if refusal == nil {
		refusal = m.cfg.Check(kind, peer)
	}
	if err := writeMessage(conn, nil, &pb.Verdict{Refusal: reasonOf(refusal)}); err != nil {
		return peer, fmt.Errorf("handshake with %s: %w", addr, err)
	}
	if refusal != nil {
		return peer, &RefusedError{Addr: addr, Reason: reasonOf(refusal), Err: refusal}
	}
	return peer, conn.SetDeadline(time.Time{})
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
	if version := head[len(magic)-1]; string(head[:len(magic)-1]) == protocolName && version > protocolVersion && version <= 'Z' {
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
	welcome := &pb.Welcome{}
	refusal := m.checkCertificate(conn, peer)
	if refusal == nil {
		welcome.Hello = m.cfg.Self().hello()
		refusal = m.cfg.Check(kind, peer)
	}
	welcome.Refusal, welcome.Unsure = reasonOf(refusal), errors.As(refusal, new(interface{ Unsure() bool }))
	if err := writeMessage(conn, nil, welcome); err != nil {
		return 0, peer, err
	}
	addr := conn.RemoteAddr().String()
	if refusal != nil {
		return 0, peer, &RefusedError{Addr: addr, Reason: reasonOf(refusal), Err: refusal}
	}
	var verdict pb.Verdict
	if err := readMessage(conn, &verdict); err != nil {
		return 0, peer, err
	}
	if reason := verdict.GetRefusal(); reason != "" {
		return 0, peer, &RefusedError{Addr: addr, Reason: reason, ByPeer: true}
	}
	if m.cfg.Agreed != nil {
		if err := m.cfg.Agreed(kind, peer); err != nil {
			return 0, peer, &RefusedError{Addr: addr, Reason: reasonOf(err), Err: err}
		}
	}
	return kind, peer, conn.SetDeadline(time.Time{})
}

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

// reasonOf returns the text of a refusal to send. It is never empty, fits in a message and is
// valid UTF-8, as protobuf requires. For nil it returns "".
func reasonOf(refusal error) string {
	if refusal == nil {
		return ""
	}
	text := refusal.Error()
	if len(text) > maxReason {
		text = text[:maxReason]
	}
	if text == "" {
		text = "no reason given"
	}
	return strings.ToValidUTF8(text, "?")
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

// warnOnce lets each message through at most once per period.
type warnOnce struct {
	period time.Duration
	mu     sync.Mutex
	last   map[string]time.Time
}

// maxWarned limits how many messages a warnOnce remembers, because strangers can cause any
// number of them.
const maxWarned = 1024

func newWarnOnce(period time.Duration) *warnOnce {
	return &warnOnce{period: period, last: make(map[string]time.Time)}
}

func (o *warnOnce) first(key string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := time.Now()
	if last, ok := o.last[key]; ok && now.Sub(last) < o.period {
		return false
	}
	if len(o.last) >= maxWarned {
		clear(o.last)
	}
	o.last[key] = now
	return true
}
