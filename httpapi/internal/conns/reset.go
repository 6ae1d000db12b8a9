package conns

import (
	"net"
	"net/http"
)

// ResetUnlessFinished protects a response of unknown length to an HTTP/1.0 client, such as nginx with its default
// settings. Only the end of the connection ends such a response, so one that breaks off would look complete. Until
// finish is called, the kernel resets the connection instead if the process dies. finish sends what is buffered, or
// resets the connection if err is not nil.
func ResetUnlessFinished(w http.ResponseWriter, r *http.Request) (finish func(err error)) {
	conn, _ := r.Context().Value(connKey{}).(*countedConn)
	if r.ProtoAtLeast(1, 1) || conn == nil || conn.tcp == nil {
		return func(error) {}
	}
	_ = conn.tcp.SetLinger(0) // fails only if the connection is closed
	return func(err error) {
		if err != nil || http.NewResponseController(w).Flush() != nil {
			conn.tcp.Close() // below TLS, which would announce an orderly end
			return
		}
		_ = conn.tcp.SetLinger(-1)
	}
}

// tcpListener remembers the connection that it has accepted last, because netutil.LimitListener hides its type.
type tcpListener struct {
	net.Listener
	last *net.TCPConn // nil on other networks
}

func (l *tcpListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	l.last, _ = conn.(*net.TCPConn)
	return conn, err
}
