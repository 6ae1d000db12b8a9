package peers

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"testing"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	"github.com/kgs-cluster/kgs/cluster/internal/network/rpc"
)

func TestAFailedCallIsExplained(t *testing.T) {
	timeout := &net.OpError{Op: "read", Net: "tcp", Err: os.ErrDeadlineExceeded}
	closedPort := &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", errors.New("connection refused"))}
	unknownHost := &net.OpError{Op: "dial", Err: &net.DNSError{Name: "b", Err: "no such host"}}

	for cause, want := range map[error]string{
		fmt.Errorf("handshake with b:1: %w", timeout): "b:1 does not answer (timed out)",
		context.DeadlineExceeded:                      "b:1 does not answer (timed out)",
		rpc.ErrSilent:                                 "b:1 does not answer (timed out)",
		io.EOF:                                        "b:1 does not answer (connection closed)",
		closedPort:                                    "b:1 does not answer (connection refused)",
		unknownHost:                                   "b:1 does not answer (lookup b: no such host)",

		&mux.RefusedError{
			Addr:   "b:1",
			Reason: "another cluster",
			ByPeer: true,
		}: "b:1 refused the connection: another cluster",
	} {
		got := explain(servers[1], fmt.Errorf("full@b:1: %w: %w", rpc.ErrNotSent, cause))
		if got.Error() != want || !errors.Is(got, cause) {
			t.Errorf("explain(%v) = %q, want %q with the cause inside", cause, got, want)
		}
	}
}
