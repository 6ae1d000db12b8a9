package client

import (
	"errors"
	"net/http"
	"time"
)

// This file helps a Client avoid a faulty node when several nodes share one address: a TCP load balancer, or a name
// with several IP addresses. Each new connection to such an address may reach another node, but it may also reach the
// faulty node several times in a row. The Client takes four measures:
//   - The first four attempts of a call send "Prefer: require-leader". A node that is cut off from the leader then
//     refuses at once and closes the connection, so the next attempt can reach another node. Later attempts omit the
//     header, and let the node wait for a leader. They omit it only if the call has tried each address, and the node's
//     wait would end a second before the call's deadline.
//   - If the Client has only one address, a call makes its first four attempts without waiting for the Retry-After of a
//     busy node, because the next attempt may reach another node.
//   - New connections prefer the IP addresses that have not failed. If connecting takes over 250 ms, the Client also
//     dials the next IP address. If there is no other address or IP address to try, the Client dials the same IP
//     address a second time.
//   - If the Client has only one address, it may hedge early, as described below.
//
// A hedge is a second attempt that starts while the first is still unanswered (see hedge.go). If a hedge succeeds at
// once, one node behind the address probably hangs. So for the next 30 s, a call hedges after only 200 ms, up to four
// times. Slow responses turn that off. There are two exceptions:
//   - A call that may take long even at a healthy node, such as a batch, gets no early hedge. The hedge would repeat
//     its work.
//   - A request for several keys hedges less eagerly, because a needless hedge would waste its keys. It uses the normal
//     hedge delay, computed as if the Client had four addresses.
//
// If Config.HTTPClient has its own transport, that transport does the dials and handshakes in its own way.

const (
	// minSilence is how long a node must be silent before its connections are considered dead. A
	// shorter time would slow down a busy node further by reconnecting after every late response.
	minSilence = 400 * time.Millisecond
	// A client backs off between reconnects, or the handshakes of one would cause the silence for the next.
	minReconnectPause = 2 * time.Second
	maxReconnectPause = 16 * time.Second
)

// avoidNode directs later requests to another node behind the attempt's address. err is the reason,
// or nil if there has been no response yet.
func (t *attempt) avoidNode(err error) {
	conn := t.conn.Load()
	if conn == nil {
		return
	}

	mayBeDead := t.http.Transport.(*connections).isSilent()
	if mayBeDead || err != nil || time.Since(t.began) >= minSilence {
		t.avoidIP()
	}

	// If the node answered that it cannot serve requests, the client's other connections to this address may lead to
	// the same node, and should be replaced. Replace them only if both of these hold:
	//   - The server closed this connection after the refusal, as a node does. A connection that stays open leads to
	//     a proxy, which chooses a node for each request anyway. (With HTTP/2, net/http replaces the connection
	//     itself.)
	//   - This connection had been used before. A refusal on a new connection says nothing about the older
	//     connections, which have worked.
	othersLeadThere := cannotServe(err) && t.closed && conn.Reused
	if mayBeDead || othersLeadThere || errors.Is(err, errStale) {
		t.node.reconnect(t.http)
	}
}

// avoidIP makes new connections prefer the other IP addresses of the name.
func (t *attempt) avoidIP() {
	if got := t.conn.Load(); got != nil && t.node.dialer != nil {
		t.node.dialer.Avoid(got.Conn.RemoteAddr().String(), 0)
	}
}

// cannotServe reports whether err shows that the node is cut off from the leader, or stopping.
func cannotServe(err error) bool {
	return HasCode(err, CodeNoLeader) || HasCode(err, CodeStopped) || errors.Is(err, errStale)
}

// reconnect makes later requests to this address use new connections. The parameter used is the http.Client whose
// connections may be dead, and reconnect replaces it with a fresh copy. Nothing is replaced if another call has done so
// already, or if the last reconnect was too recent.
//
// Closing the idle connections is not enough, because net/http keeps a dead HTTP/2 connection as long as that
// connection has open requests.
func (n *node) reconnect(used *http.Client) {
	old := used.Transport.(*connections)
	age := time.Since(old.createdAt)
	if age < old.pause {
		return
	}

	pause := minReconnectPause
	if age < 2*old.pause {
		pause = min(2*old.pause, maxReconnectPause)
	}

	if transport := old.transport(); transport != nil && n.http.Load() == used {
		anew := *used
		anew.Transport = &connections{RoundTripper: transport.Clone(), createdAt: time.Now(), pause: pause}
		n.http.CompareAndSwap(used, &anew)
	}
	used.CloseIdleConnections()
}
