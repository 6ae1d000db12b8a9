package peers

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// A bare "timed out" would point to a firewall.
func TestCauseNamesASilentNameServer(t *testing.T) {
	silent := func(ctx context.Context, _, _ string) (net.Conn, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	dialer := net.Dialer{
		Timeout:  10 * time.Millisecond,
		Resolver: &net.Resolver{PreferGo: true, Dial: silent},
	}

	_, err := dialer.Dial("tcp", "n2.invalid:9080")
	check.Contains(t, Cause(err), "lookup n2.invalid")
}
