// Package mux lets raft and the internal RPCs share one port of a node. Each connection begins with a handshake in
// which each node checks the other node's identity. If TLS is configured, the handshake runs inside TLS.
package mux

import (
	"container/list"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
)

// Kind is the purpose of a connection. It is the byte after the magic.
type Kind byte

// Kinds of connections.
const (
	Raft Kind = 'R'
	RPC  Kind = 'K'
)

func (k Kind) String() string {
	switch k {
	case Raft:
		return "raft"
	case RPC:
		return "rpc"
	}
	return fmt.Sprintf("kind %#x", byte(k))
}

const (
	maxHandshakes    = 64              // unfinished incoming handshakes; one more closes the connection of the oldest
	handshakeTimeout = 5 * time.Second // for an incoming handshake, and for raft or RPC to accept the connection
	acceptQueue      = 64              // finished handshakes that wait for AcceptRPC or raft, per kind
	acceptRetry      = 50 * time.Millisecond
)

// Dialer opens connections to other nodes.
type Dialer interface {
	Dial(addr string, timeout time.Duration) (net.Conn, error)
}

// Config configures a Mux. All fields are required unless stated otherwise.
type Config struct {
	Listener  net.Listener
	Network   Dialer
	Advertise string // its own address, host:port, for raft.StreamLayer.Addr
	Self      func() Identity
	// Admit returns why this node refuses a caller before it says who it is itself. Neither Check nor
	// AfterHandshake then sees the caller. nil: it refuses nobody.
	Admit func(peer Identity) error
	// Check is called by both sides, and returns why this one refuses the other, or nil. It is
	// called concurrently and must not block.
	Check func(identity.Handshake) *identity.Refusal
	// AfterHandshake is called by both sides after Check, with the refusals. An error closes the
	// connection. nil: not called.
	AfterHandshake func(identity.Handshake) error
	// Resolve returns the address that Dial uses for a target with an id. nil: that of the target.
	Resolve func(id, addr string) string
	// Lists reports whether this node's log gives an id to that disk id; see bind.go. nil: it always does.
	Lists func(id, disk string) bool
	// Ready is closed when the other functions may be called. Until then, connections wait.
	// nil: at once.
	Ready <-chan struct{}
	// Ended is called when the other side closes a raft connection that it had opened. It must
	// not block. nil: not called.
	Ended  func(peer Identity)
	TLS    Credentials // nil: no TLS
	Logger hclog.Logger

	Heartbeat time.Duration // raft's heartbeat timeout; see DialTimeout. It may be 0.
}

// Mux carries raft and the internal RPCs over one port. It accepts and opens connections of both kinds, and tells
// them apart by their first bytes (see handshake.go). Mux tracks every connection, so that Close can unblock all
// reads and writes.
type Mux struct {
	cfg    Config
	raft   *raftLayer
	queues map[Kind]chan accepted
	slots  chan struct{} // one per unfinished incoming handshake
	warned pace.Messages
	closed chan struct{}
	wg     sync.WaitGroup // accept loop and handshakes

	listChanges atomic.Uint64 // counts the calls of Rebind

	mu         sync.Mutex
	conns      map[*trackedConn]struct{} // nil once closed
	unfinished list.List                 // of *trackedConn with unfinished handshakes, oldest first
}

// accepted is an incoming connection after its handshake.
type accepted struct {
	conn net.Conn
	peer Identity
}

// New returns a Mux that accepts connections.
func New(cfg Config) *Mux {
	m := &Mux{
		cfg:    cfg,
		queues: map[Kind]chan accepted{Raft: make(chan accepted, acceptQueue), RPC: make(chan accepted, acceptQueue)},
		slots:  make(chan struct{}, maxHandshakes),
		closed: make(chan struct{}),
		conns:  make(map[*trackedConn]struct{}),
	}
	m.raft = &raftLayer{mux: m, closed: make(chan struct{})}
	m.wg.Go(m.acceptLoop)
	return m
}

// awaitReady returns false if the Mux is closed first.
func (m *Mux) awaitReady() bool {
	if m.cfg.Ready == nil {
		return true
	}
	select {
	case <-m.cfg.Ready:
		return true
	case <-m.closed:
		return false
	}
}

func (m *Mux) acceptLoop() {
	for m.awaitReady() {
		conn, err := m.cfg.Listener.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) {
				return
			}
			m.cfg.Logger.Error("accept failed", "error", err)
			select {
			case <-m.closed:
				return
			case <-time.After(acceptRetry):
				continue
			}
		}

		select {
		case m.slots <- struct{}{}:
		default:
			m.cfg.Logger.Debug("too many unfinished handshakes", "remote", conn.RemoteAddr())
			if !m.displace() {
				conn.Close()
				continue
			}
			m.slots <- struct{}{} // does not block for long: the displaced handshake fails on its closed connection
		}

		tracked, err := m.track(conn)
		if err != nil {
			return // closed
		}

		shaken := m.beginHandshake(tracked) // register it here, because displace may need it before the goroutine runs
		m.wg.Go(func() {
			defer func() { <-m.slots }()
			m.receive(tracked, shaken)
		})
	}
}

// receive performs the handshake of an incoming connection and queues the connection.
func (m *Mux) receive(conn *trackedConn, shaken func()) {
	deadline := time.Now().Add(handshakeTimeout)
	var kind Kind
	var peer Identity
	var stream net.Conn
	err := conn.SetDeadline(deadline)
	if err == nil {
		stream, err = m.secure(conn, conn.RemoteAddr().String(), false)
	}
	if err == nil {
		kind, peer, err = m.answerHandshake(stream)
	}

	shaken()
	if err != nil {
		m.logRefusal(conn.RemoteAddr(), peer, err)
		conn.Close()
		return
	}

	if kind == Raft && !m.raft.adopt(conn) {
		conn.Close()
		return
	}
	if kind == Raft && m.cfg.Ended != nil {
		conn.ended = sync.OnceFunc(func() { m.cfg.Ended(peer) })
	}

	select {
	case m.queues[kind] <- accepted{stream, peer}:
	case <-time.After(time.Until(deadline)):
		m.cfg.Logger.Warn("connection closed: it was not accepted in time", "kind", kind, "node", peer.NodeID)
		conn.Close()
	case <-m.closed:
		conn.Close()
	}
}

// beginHandshake registers a connection until its handshake has ended.
func (m *Mux) beginHandshake(conn *trackedConn) (ended func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	e := m.unfinished.PushBack(conn)
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.unfinished.Remove(e)
	}
}

// displace makes room for a new connection by closing the connection with the oldest unfinished handshake. A real
// node finishes its handshake within milliseconds. So the oldest connection most likely comes from an attacker
// who opens connections and sends nothing, to keep real nodes out. displace returns false if there is no
// unfinished handshake.
func (m *Mux) displace() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	oldest := m.unfinished.Front()
	if oldest == nil {
		return false
	}
	m.unfinished.Remove(oldest)
	oldest.Value.(*trackedConn).Conn.Close()
	return true
}

func (m *Mux) logRefusal(remote net.Addr, peer Identity, err error) {
	if errors.Is(err, io.EOF) && peer.NodeID == "" { // usually the CheckPort of a member
		return
	}

	if insecure, ok := errors.AsType[*tlsError](err); ok && insecure.kind != errHandshake {
		host, _, _ := net.SplitHostPort(remote.String())
		if m.warned.Allow(host + "\x00" + insecure.kind.Error()) {
			m.cfg.Logger.Warn("connection refused", "remote", remote, "reason", err)
		}
		return
	}

	refused, ok := errors.AsType[*RefusedError](err)
	if !ok {
		m.cfg.Logger.Debug("handshake failed", "remote", remote, "error", err)
		return
	}
	if own := new(identity.Refusal); errors.As(err, &own) && own.Reason == identity.SelfDial { // it looks for a clone
		return
	}

	level := hclog.Warn
	if errors.As(err, new(farewellError)) {
		level = hclog.Info
	}
	if m.warned.Allow(peer.NodeID + "\x00" + refused.Reason) {
		m.cfg.Logger.Log(level, "connection refused", "remote", remote, "node", peer.NodeID, "by_peer", refused.ByPeer, "reason", refused.Reason)
	}
}

// DialTimeout returns how long a connection and its handshake may take. It follows the heartbeat
// timeout, which admins raise for slow machines and networks, as far as the other side waits.
func (m *Mux) DialTimeout() time.Duration {
	return min(max(m.cfg.Heartbeat, time.Second), handshakeTimeout)
}

// Dial connects to a target (see At) and performs the handshake within timeout. If either side refuses the
// connection, the error is a *RefusedError; if TLS fails, a *tlsError.
//
// If a node with another data directory later takes over the peer's node id, writes to the returned connection
// fail; see bind.go.
func (m *Mux) Dial(kind Kind, target string, timeout time.Duration) (net.Conn, Identity, error) {
	changes := m.listChanges.Load() // before the handshake, which may miss a list that arrives meanwhile
	id, addr := m.resolve(target)
	conn, h, err := m.dial(kind, id, addr, timeout)
	if err != nil {
		return nil, h.Peer, err
	}

	bound := &boundConn{Conn: conn, mux: m, node: h.Peer.NodeID, disk: h.Peer.DiskID, checkedAt: changes}
	if kind == Raft {
		if err := bound.check(); err != nil {
			return nil, h.Peer, errors.Join(err, conn.Close())
		}
	}
	return bound, h.Peer, nil
}

// Probe is like Dial for the handshake alone. It dials the very address of the target.
func (m *Mux) Probe(target string, timeout time.Duration) (identity.Handshake, error) {
	id, addr := Split(target)
	conn, h, err := m.dial(RPC, id, addr, timeout)
	if err == nil {
		conn.Close()
	}
	return h, err
}

// CheckPort opens a connection to the address that Dial would use, and closes it. It makes no
// handshake, so the other kernel answers, however busy the node is.
func (m *Mux) CheckPort(target string) error {
	_, addr := m.resolve(target)
	conn, err := m.connect(addr, m.DialTimeout())
	if err == nil {
		conn.Close()
	}
	return err
}

func (m *Mux) resolve(target string) (id, addr string) {
	id, addr = Split(target)
	if id != "" && m.cfg.Resolve != nil {
		addr = m.cfg.Resolve(id, addr)
	}
	return id, addr
}

func (m *Mux) dial(kind Kind, id, addr string, timeout time.Duration) (_ net.Conn, h identity.Handshake, _ error) {
	conn, err := m.connect(addr, timeout)
	if err != nil {
		return nil, h, err
	}

	stream, err := m.secure(conn, addr, true)
	if err == nil {
		h, err = m.offerHandshake(stream, kind, id, addr)
	}
	if err == nil && kind == Raft && !m.raft.adopt(conn) {
		err = net.ErrClosed
	}
	if err != nil {
		conn.Close()
		return nil, h, err
	}

	return stream, h, nil
}

// connect opens a connection whose deadline leaves the rest of timeout for a handshake.
func (m *Mux) connect(addr string, timeout time.Duration) (*trackedConn, error) {
	if !m.awaitReady() {
		return nil, net.ErrClosed
	}

	deadline := time.Now().Add(timeout)
	raw, err := m.cfg.Network.Dial(addr, timeout)
	if err != nil {
		return nil, err
	}

	if err := raw.SetDeadline(deadline); err != nil {
		raw.Close()
		return nil, err
	}
	return m.track(raw)
}

// AcceptRPC waits for the next RPC connection. After Close it returns net.ErrClosed.
func (m *Mux) AcceptRPC() (net.Conn, Identity, error) {
	select {
	case a := <-m.queues[RPC]:
		return a.conn, a.peer, nil
	case <-m.closed:
		return nil, Identity{}, net.ErrClosed
	}
}

// RaftLayer returns the part of the Mux that raft uses. Closing it closes all raft connections
// and rejects new ones; RPC is not affected.
func (m *Mux) RaftLayer() raft.StreamLayer { return m.raft }

// Connections returns the number of open connections.
func (m *Mux) Connections() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.conns)
}

// Close closes the listener and all connections, including those in use, and waits for the
// goroutines of the Mux.
func (m *Mux) Close() error {
	m.mu.Lock()
	conns := m.conns
	m.conns = nil
	m.mu.Unlock()
	if conns == nil {
		return nil
	}

	close(m.closed)
	err := m.cfg.Listener.Close()
	for conn := range conns {
		conn.Conn.Close()
	}

	m.wg.Wait()
	return err
}

// track registers a connection, so that Close closes it too.
func (m *Mux) track(raw net.Conn) (*trackedConn, error) {
	conn := &trackedConn{Conn: raw, mux: m}
	m.mu.Lock()
	open := m.conns != nil
	if open {
		m.conns[conn] = struct{}{}
	}
	m.mu.Unlock()
	if !open {
		raw.Close()
		return nil, net.ErrClosed
	}
	return conn, nil
}

// trackedConn is a tracked connection.
type trackedConn struct {
	net.Conn
	mux   *Mux
	raft  bool   // belongs to the raft layer; guarded by Mux.mu
	ended func() // called when the other side closes it; may be nil
}

func (c *trackedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.note(err)
	return n, err
}

// Write may also be the first to detect the end, while an answer is being prepared.
func (c *trackedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.note(err)
	return n, err
}

func (c *trackedConn) note(err error) {
	if err != nil && c.ended != nil && !errors.Is(err, net.ErrClosed) && !errors.Is(err, os.ErrDeadlineExceeded) {
		c.ended()
	}
}

func (c *trackedConn) Close() error {
	c.mux.mu.Lock()
	delete(c.mux.conns, c)
	c.mux.mu.Unlock()
	return c.Conn.Close()
}
