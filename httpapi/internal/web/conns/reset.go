package conns

import (
	"net"
	"net/http"
)

// ResetUnlessFinished protects a response of unknown length to an HTTP/1.0 client, such as
// nginx with its default settings. Only the end of the connection ends such a response, so one
// that breaks off would look complete. Until finish is called, the kernel resets the connection
// instead if the process dies. finish sends what is buffered, or resets the connection if err
// is not nil.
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
