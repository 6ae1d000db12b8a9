package conns

import (
	"net"
	"net/http"
)

// ResetUnlessFinished lets an HTTP/1.0 client, such as nginx with its default settings, notice that a response of
// unknown length was cut off. In HTTP/1.0, such a response ends when the connection closes, so a truncated response
// would look complete.
//
// ResetUnlessFinished makes the connection end with a TCP reset instead, even if the process dies. Call finish at the
// end of the response. finish(nil) flushes the response, and lets the connection close normally again. finish(err)
// resets the connection at once.
func ResetUnlessFinished(w http.ResponseWriter, r *http.Request) (finish func(err error)) {
	var tcp *net.TCPConn
	if conn, _ := r.Context().Value(connKey{}).(*countedConn); conn != nil {
		tcp, _ = conn.Conn.(*net.TCPConn)
	}
	if r.ProtoAtLeast(1, 1) || tcp == nil {
		return func(error) {}
	}

	_ = tcp.SetLinger(0) // fails only if the connection is closed
	return func(err error) {
		if err != nil || http.NewResponseController(w).Flush() != nil {
			tcp.Close() // below TLS, which would announce an orderly end
			return
		}
		_ = tcp.SetLinger(-1)
	}
}
