package client

import (
	"errors"
	"net/http"
	"time"
)

// This file helps a Client avoid a faulty node when several nodes share one address: a TCP load balancer, or a name
// with several IP addresses. The Client cannot choose the node behind such an address. A new connection may reach a
// healthy node, but it may also reach the faulty node again. What the Client does depends on the fault:
//
//   - The faulty node may be cut off from the leader. The first four attempts of a call send "Prefer: require-leader",
//     which makes such a node refuse at once and close the connection. Later attempts may let the node wait for a
//     leader instead (see awaitsLeader and hasTimeToBeHeld).
//   - The faulty node may be busy. If the Client has only one address, a call makes its first four attempts without
//     waiting for the node's Retry-After.
//   - The faulty node may hang. If the Client has only one address, it may start parallel attempts sooner than usual:
//     after 200 ms, and up to four times (see earlyHedging).
//   - The faulty node may accept no connections. New connections prefer the IP addresses that have not failed. If
//     connecting takes over 250 ms, the Client also dials the next IP address. If there is nothing else to try, it
//     dials the same IP address a second time.
//
// If Config.HTTPClient has its own transport, that transport does the dials and handshakes. Then neither the last point
// nor the limit on TLS handshakes (dialer.ConnectTLS) applies.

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

	// If the node refused the request because it is stopping or has no leader, the client's other connections to this
	// address may lead to the same node. So the client replaces those connections, if both of these hold:
	//   - The server closed this connection after the refusal, as a node does. A server that keeps it open is a proxy,
	//     which chooses a node for each request anyway. (With HTTP/2, net/http replaces the connection itself.)
	//   - This connection had been used before. A refusal on a new connection says nothing about the older connections,
	//     which have worked.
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

// reconnect makes later requests to this address use new connections. The caller passes the http.Client whose
// connections may be dead, and reconnect replaces it with a fresh copy. Nothing is replaced if another call has done
// so already, or if the last reconnect was too recent.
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
