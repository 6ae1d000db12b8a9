package client

import (
	"errors"
	"net/http"
	"time"
)

// This file gets a client past a faulty node behind an address, where each new connection may lead
// to another node: the address is a load balancer for TCP, or a name with several IP addresses.
// Such an address may lead to the faulty node several times in a row.
//
//   - The first four attempts of a call have "Prefer: require-leader", so a node that is cut off refuses
//     at once and closes the connection. Once the call has tried each address, its later attempts let the
//     node wait for a leader, if that wait ends a second before the deadline.
//   - With only one address, the first four attempts also follow each other without a busy node's Retry-After.
//   - New connections prefer the IP addresses that have not failed. If the handshakes take over 250 ms, the
//     Client also dials the next IP address, or its only one again.
//   - If a hedge succeeds at once at the only address, the Client hedges early for 30 s: up to four times
//     for a call, each after 200 ms. Slow responses end that. Long calls get no early hedge, because it would
//     repeat their work. A hedge of a request for several keys would waste keys, so such a request
//     waits as if there were four addresses.
//
// If Config.HTTPClient has a transport, that does the dials and handshakes in its own way.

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

	// A node closes the connection with its refusal; one that stays open leads to a proxy, which
	// chooses a node for each request. A new connection says nothing about those that have worked.
	// With HTTP/2, net/http replaces a closed connection itself.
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

// reconnect makes later requests use new connections, unless used has already been replaced.
// Closing idle connections is not enough, because net/http keeps a dead HTTP/2 connection while it
// has requests.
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
