package conns

import (
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// A displaced connection first reads what has already arrived. On a busy machine, that is often a request, or a
// part of the TLS handshake. Then it continues as before.
func TestDisplacedConnectionReadsWhatHasArrived(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		l := Limit(busyMachine{}, 1, prometheus.NewGauge(prometheus.GaugeOpts{}), hclog.NewNullLogger())
		conn, _ := l.Accept()
		defer conn.Close()
		go func() {
			time.Sleep(2 * keptIdle)
			l.Accept()
		}()
		for range 2 {
			if _, err := conn.Read(make([]byte, 1)); err != nil {
				t.Error(err)
			}
		}
	})
}

// busyMachine is a listener. Its connections have already received a byte, but the first Read does not notice it
// before it is interrupted. Another byte arrives after the first has been read.
type busyMachine struct{ net.Listener }

func (busyMachine) Accept() (net.Conn, error) {
	client, server := net.Pipe()
	return &unread{Conn: server, client: client}, nil
}

type unread struct {
	net.Conn
	client net.Conn
	reads  atomic.Int32
}

func (u *unread) Read(p []byte) (int, error) {
	switch u.reads.Add(1) {
	case 2:
		return 1, nil
	case 3:
		time.AfterFunc(keptIdle/2, func() { u.client.Write([]byte("x")) })
	}
	return u.Conn.Read(p)
}
