package memnet

import (
	"net"
	"sync"
	"time"
)

// Recorder is a network that records what its callers send on connections that they open.
type Recorder struct {
	Network interface {
		Listen(addr string) (net.Listener, error)
		Dial(addr string, timeout time.Duration) (net.Conn, error)
	}
	mu   sync.Mutex
	Sent []byte
}

// Listen listens on the recorded network.
func (r *Recorder) Listen(addr string) (net.Listener, error) { return r.Network.Listen(addr) }

// Dial connects to the node that listens on addr.
func (r *Recorder) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	conn, err := r.Network.Dial(addr, timeout)
	return &recorded{conn, r}, err
}

type recorded struct {
	net.Conn
	by *Recorder
}

func (c *recorded) Write(p []byte) (int, error) {
	c.by.mu.Lock()
	defer c.by.mu.Unlock()
	c.by.Sent = append(c.by.Sent, p...)
	return c.Conn.Write(p)
}
