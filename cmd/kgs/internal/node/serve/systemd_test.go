package serve

import (
	"net"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
)

// TestServiceManager: start, reload and stop send the notifications described in sd_notify(3).
func TestServiceManager(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	t.Setenv("NOTIFY_SOCKET", socket)
	node := kgs.Start(t, clitest.ServeArgs(t, filepath.Join(t.TempDir(), "n1")))
	hears := func(want string) {
		t.Helper()
		manager.SetReadDeadline(time.Now().Add(time.Minute))
		state := make([]byte, 1024)
		n, err := manager.Read(state)
		if err != nil || !regexp.MustCompile("^(?:"+want+")$").Match(state[:n]) {
			t.Fatalf("%q, %v; want %s", state[:n], err, want)
		}
	}
	hears("READY=1")
	if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	hears("RELOADING=1\nMONOTONIC_USEC=[1-9][0-9]*")
	hears("READY=1")
	node.Stop()
	hears("STOPPING=1")
}
