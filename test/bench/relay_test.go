package bench

import (
	"bytes"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kgs-cluster/kgs/test/support/ports"
)

// network puts a distance between nodes on loopback: each is reached through a relay.
type network struct {
	t         *testing.T
	roundTrip time.Duration  // 0: no relays
	relays    []net.Listener // in the order of the calls to expose
}

// expose returns the address at which other nodes reach the one that listens at addr.
func (n *network) expose(addr string) string {
	if n.roundTrip == 0 {
		return addr
	}
	relay, err := net.Listen("tcp", ports.Reserve(n.t))
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { relay.Close() })
	n.relays = append(n.relays, relay)
	go func() {
		for conn, err := relay.Accept(); err == nil; conn, err = relay.Accept() {
			go n.connect(conn, addr)
		}
	}()
	return relay.Addr().String()
}

func (n *network) connect(caller net.Conn, addr string) {
	time.Sleep(n.roundTrip) // TCP's handshake
	node, err := net.DialTimeout("tcp", addr, time.Second)
	if err != nil {
		caller.Close()
		return
	}
	go n.carry(caller, node)
	n.carry(node, caller)
}

// maxInTransit is the most reads that one direction of a connection holds back.
const maxInTransit = 1024

// carry delivers the bytes of src, and then their end, half a round trip late.
func (n *network) carry(dst, src net.Conn) {
	defer dst.Close()
	type segment struct {
		data []byte
		read time.Time
	}
	transit := make(chan segment, maxInTransit)
	go func() {
		defer close(transit)
		buf := make([]byte, 32<<10)
		for open := true; open; {
			size, err := src.Read(buf)
			transit <- segment{bytes.Clone(buf[:size]), time.Now()}
			open = err == nil
		}
	}()
	for s := range transit {
		sleepExactly(n.roundTrip/2 - time.Since(s.read))
		_, _ = dst.Write(s.data) // if dst is gone, the other direction closes src
	}
}

// sleepExactly is time.Sleep for less than a millisecond, to which an idle Go program rounds up.
func sleepExactly(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		left := unix.NsecToTimespec(int64(time.Until(end)))
		_ = unix.Nanosleep(&left, nil) // a signal ends it early
	}
}
