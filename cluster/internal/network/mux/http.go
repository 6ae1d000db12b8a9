package mux

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
)

// maxDiscarded is how much of a misdirected HTTP request a node reads.
const maxDiscarded = 1 << 20

var errHTTP = errors.New("an HTTP request has reached the cluster port")

// wrongPort is a problem as in RFC 9457, whose text clients show. It has no code, so they
// continue at their next address.
const wrongPort = `{"status":400,"title":"This is the cluster port of a kgs node","detail":"use the port of its --http-addr"}`

// isHTTP reports whether the first five bytes of a connection are those of an HTTP request.
func isHTTP(head []byte) bool {
	return slices.ContainsFunc([]string{"GET ", "HEAD ", "POST ", "PUT ", "PATCH", "DELET"}, func(method string) bool {
		return strings.HasPrefix(string(head), method)
	})
}

// refuseHTTP tells an HTTP client that it has the wrong port. If the connection were only closed,
// the client could not know that its request had no effect. conn has a deadline.
func refuseHTTP(conn net.Conn) error {
	const response = "HTTP/1.1 400 Bad Request\r\n" +
		"Connection: close\r\n" +
		"Content-Type: application/problem+json\r\n" +
		"Content-Length: %d\r\n\r\n%s"

	// Errors do not matter: the client may be gone. Unread data would reset the connection before
	// the client has read the response.
	_, _ = fmt.Fprintf(conn, response, len(wrongPort), wrongPort)
	_, _ = io.CopyN(io.Discard, conn, maxDiscarded)
	return errHTTP
}
