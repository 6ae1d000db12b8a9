package chaos

import (
	"context"
	"net"
	"net/http"
	"os"
	"syscall"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/ports"
)

func TestIsRefused(t *testing.T) {
	_, err := plainRequest(context.Background(), http.MethodGet, "http://"+ports.Reserve(t), "")
	if !isRefused(err) {
		t.Errorf("a closed port: got %v, want a refused connection", err)
	}
	for op, want := range map[string]bool{"dial": true, "read": false, "write": false} {
		if err := (&net.OpError{Op: op, Err: os.NewSyscallError("call", syscall.ECONNRESET)}); isRefused(err) != want {
			t.Errorf("%v: refused is %v", err, !want)
		}
	}
}
