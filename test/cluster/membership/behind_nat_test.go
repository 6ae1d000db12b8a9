package membership

import (
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

const localAddr = "192.168.0.4:9080"

// office is a network behind NAT. It reaches a neighbor at localAddr, but not at its public address.
type office struct {
	cluster.Network
	neighbor string
}

func (o office) Dial(addr string, timeout time.Duration) (net.Conn, error) {
	switch public := harness.Addr(o.neighbor); addr {
	case localAddr:
		return o.Network.Dial(public, timeout)
	case public:
		return nil, &net.OpError{Op: "dial", Err: syscall.EHOSTUNREACH}
	}
	return o.Network.Dial(addr, timeout)
}

func TestAJoinNeedsOnlyThePublicAddressOfAVoter(t *testing.T) {
	for neighbor, wantsJoin := range map[string]bool{"n2": false, "n4": true} {
		t.Run(neighbor, func(t *testing.T) {
			t.Parallel()
			check.Bubble(t, func(t *testing.T) {
				c := harness.Start(t, 3, nil)
				c.TransferTo(t, "n1")
				replica := c.RunJoining("n4", func(cfg *cluster.Config) { cfg.NonVoter = true })
				check.AwaitTrue(t, "n4 is ready", func() bool { return harness.IsReady(replica) })

				joiner := c.RunJoining("n5", func(cfg *cluster.Config) {
					cfg.NonVoter = true
					cfg.Join = []string{localAddr}
					cfg.Network = office{cfg.Network, neighbor}
				})
				time.Sleep(10 * time.Second)
				check.Equal(t, harness.IsReady(joiner), wantsJoin)
			})
		})
	}
}
