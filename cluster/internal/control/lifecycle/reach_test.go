package lifecycle

import (
	"context"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestAJoinTriesEachAddressOfAName(t *testing.T) {
	withNode(t, "n1", func(n *fakeNode) {
		n.Initial = nil
		n.Config.Join = []string{"all:1"}
		n.Lookup = func(context.Context, string) ([]string, error) {
			return []string{"n1", "empty", "down", "n2", "n3"}, nil
		}
		n.set(fakePeer{down: true}, "down:1")

		// A member's refusal says more than the other answers.
		barred := identity.Bar("n1")
		n.set(fakePeer{cluster: "c", refusal: barred}, "n2:1", "n3:1")
		n.start()
		n.expectAfter(long)
		check.Equal(n.t, n.JoinRefusal(), barred.Text)

		n.set(fakePeer{cluster: "c"}, "n2:1", "n3:1")
		n.expectAfter(long, "join")
	})
}

// A name often has an IPv6 address at which nothing listens, and that dial fails first.
func TestAFailedDialHidesNoAnswer(t *testing.T) {
	withNode(t, "n1", func(n *fakeNode) {
		n.Lookup = func(context.Context, string) ([]string, error) { return []string{"closed", "http"}, nil }
		n.Probe = func(target string) (identity.Handshake, error) {
			if strings.HasSuffix(target, "closed:1") {
				return identity.Handshake{}, &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
			}
			time.Sleep(time.Millisecond)
			return identity.Handshake{}, io.EOF
		}

		r := n.probeAndJoin(n.t.Context(), "", "both:1")
		check.Error(n.t, r.err, "not its HTTP port")
	})
}

func TestAJoinWaitsUntilTheAdvertisedAddressWorks(t *testing.T) {
	for advertised, want := range map[string]string{
		"127.0.0.1:1": "loopback",
		"[::1]:1":     "loopback",
		"localhost:1": "loopback",
		"private:1":   "not at the address that it advertises",
	} {
		t.Run(advertised, func(t *testing.T) {
			withNode(t, "n1", func(n *fakeNode) {
				n.Initial = nil
				n.Config.Join = []string{"n2:1"}
				n.Probe = func(target string) (identity.Handshake, error) {
					h, err := n.answerProbe(target)
					if err == nil {
						h.Peer.NodeID = "n2"
						h.Peer.Address = advertised
					}
					return h, err
				}
				n.set(fakePeer{cluster: "c"}, "n2:1")

				n.set(fakePeer{down: true}, advertised)
				n.start()
				n.expectAfter(long)
				check.Contains(n.t, n.JoinRefusal(), want, "--cluster-advertise")

				n.set(fakePeer{cluster: "other"}, advertised)
				n.expectAfter(long)

				n.set(fakePeer{cluster: "c"}, advertised)
				n.expectAfter(long, "join")
			})
		})
	}
}
