package mux

import (
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// dialer is a node that dials b, whose disk id is disk-b.
type dialer struct {
	*Mux
	listed      atomic.Value // the disk id that its log has for b
	inHandshake func()
}

func newDialer(t *testing.T, listed string) *dialer {
	network := memnet.New()
	start(t, network.Node("b"), "b", nil)

	d := &dialer{inHandshake: func() {}}
	d.listed.Store(listed)
	d.Mux = start(t, network.Node("a"), "a", func(cfg *Config) {
		cfg.Lists = func(id, disk string) bool { return id == "node-b" && disk == d.listed.Load() }
		cfg.AfterHandshake = func(identity.Handshake) error {
			d.inHandshake()
			return nil
		}
	})
	return d
}

func (d *dialer) dialB(kind Kind) (net.Conn, error) {
	conn, _, err := d.Dial(kind, At("node-b", "b"), time.Second)
	return conn, err
}

func (d *dialer) storeList(listed string) {
	d.listed.Store(listed)
	d.Rebind()
}

func writeTo(conn net.Conn) error {
	_, err := conn.Write([]byte("request"))
	return err
}

func TestAConnectionEndsWhenItsDiskIsReplaced(t *testing.T) {
	for _, kind := range []Kind{Raft, RPC} {
		t.Run(kind.String(), func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				d := newDialer(t, "disk-b")
				conn := check.Must(d.dialB(kind))

				d.storeList("disk-b")
				check.NoError(t, writeTo(conn))

				d.storeList("a later disk")
				check.ErrorIs(t, writeTo(conn), errOtherDirectory)
			})
		})
	}
}

func TestADiskIsReplacedDuringTheHandshake(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		d := newDialer(t, "disk-b")
		d.inHandshake = func() { d.storeList("a later disk") }

		conn := check.Must(d.dialB(RPC))
		check.ErrorIs(t, writeTo(conn), errOtherDirectory)
	})
}

func TestRaftTalksOnlyToTheListedDisk(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		_, err := newDialer(t, "an earlier disk").dialB(Raft)
		check.ErrorIs(t, err, errOtherDirectory)
	})
}

// The leader may have replaced the disk that this node's log has for its id.
func TestALaggingNodeCallsADiskThatItDoesNotList(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		conn := check.Must(newDialer(t, "an earlier disk").dialB(RPC))
		check.NoError(t, writeTo(conn))
	})
}
