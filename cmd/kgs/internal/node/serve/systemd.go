package serve

import (
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

// serviceManager notifies the service manager of the node's state if NOTIFY_SOCKET is set.
// systemd sets it for Type=notify; see sd_notify(3).
type serviceManager struct {
	socket string // "": no notifications
	log    hclog.Logger

	mu    sync.Mutex
	ready bool // between READY and STOPPING
}

func newServiceManager(log hclog.Logger) *serviceManager {
	return &serviceManager{socket: os.Getenv("NOTIFY_SOCKET"), log: log}
}

// serving reports that the node has started.
func (m *serviceManager) serving() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ready = true
	m.send("READY=1")
}

// reloading runs reload and reports its start and end. Before the node is ready it reports
// nothing, because the end of a reload would mean that the node has started.
func (m *serviceManager) reloading(reload func()) {
	m.whileReady(m.sendReloading)
	reload()
	m.whileReady(func() { m.send("READY=1") })
}

// stopping reports that the process is about to end.
func (m *serviceManager) stopping() {
	m.whileReady(func() {
		m.ready = false
		m.send("STOPPING=1")
	})
}

func (m *serviceManager) whileReady(say func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ready {
		say()
	}
}

// sendReloading includes the time, because systemd uses it to match the notification to its signal.
func (m *serviceManager) sendReloading() {
	now, err := monotonicClock()
	if err != nil {
		m.log.Warn("no monotonic clock", "error", err)
	}
	m.send(fmt.Sprintf("RELOADING=1\nMONOTONIC_USEC=%d", now.Microseconds()))
}

func (m *serviceManager) send(state string) {
	if m.socket == "" {
		return
	}
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: m.socket, Net: "unixgram"})
	if err == nil {
		defer conn.Close()
		conn.SetWriteDeadline(time.Now().Add(notifyTimeout))
		_, err = conn.Write([]byte(state))
	}
	if err != nil {
		m.log.Warn("cannot notify the service manager", "state", state, "error", err)
	}
}

const notifyTimeout = time.Second
