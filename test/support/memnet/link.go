package memnet

import (
	"math/rand/v2"
	"sync"
	"time"
)

// link is one direction between two nodes.
type link struct {
	mu      sync.Mutex
	cut     bool
	closed  bool // for the connections that are dialed in this direction
	mtu     int  // a longer write never arrives; 0: no limit
	delay   time.Duration
	rate    int           // bytes per second of each connection; 0: no limit
	loss    float64       // chance that a packet has to be sent again
	changed chan struct{} // closed when cut or delay change
}

func newLink() *link { return &link{changed: make(chan struct{})} }

// state returns whether the link is cut, its delay, and a channel that is closed when either changes.
func (l *link) state() (cut bool, delay time.Duration, changed <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.cut, l.delay, l.changed
}

// drops reports whether a firewall or the MTU stops that many bytes. calls is whether the sender has dialed.
func (l *link) drops(calls bool, bytes int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return calls && l.closed || l.mtu > 0 && bytes > l.mtu
}

func (l *link) set(change func(*link)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change(l)
	close(l.changed)
	l.changed = make(chan struct{})
}

// pass waits as long as a packet takes. It returns false if the packet does not arrive before the timeout.
func (l *link) pass(calls bool, timeout <-chan time.Time) bool {
	for {
		cut, delay, changed := l.state()
		if cut = cut || l.drops(calls, 0); !cut && delay == 0 {
			return true
		}
		var arrival <-chan time.Time
		if !cut {
			timer := time.NewTimer(delay)
			defer timer.Stop()
			arrival = timer.C
		}
		select {
		case <-arrival:
			return true
		case <-changed:
		case <-timeout:
			return false
		}
	}
}

const (
	packetSize = 1460
	retransmit = 200 * time.Millisecond // Linux waits at least this long
)

// carry returns how many of n bytes go next, and for how long they occupy the connection.
func (l *link) carry(n int) (bytes int, took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rate == 0 && l.loss == 0 {
		return n, 0
	}
	bytes = min(n, packetSize)
	if l.rate > 0 {
		took = time.Duration(bytes) * time.Second / time.Duration(l.rate)
	}
	if rand.Float64() < l.loss {
		took += retransmit
	}
	return bytes, took
}

// window returns how many bytes of a connection may be in transit. As in TCP, they are fewer on a poor link.
func (l *link) window() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rate > 0 || l.loss > 0 {
		return 10 * packetSize
	}
	return window
}
