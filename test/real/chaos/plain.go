package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"syscall"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// plainClient sends each request once: it follows no redirects, does not retry and uses no proxy.
var plainClient = &http.Client{
	Timeout:       callTimeout,
	Transport:     &http.Transport{DialContext: dialWatched, MaxIdleConnsPerHost: 16, IdleConnTimeout: time.Minute},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// plainAnswer is an HTTP response.
type plainAnswer struct {
	status int
	header http.Header
	body   string
}

// plain sends one request without the client library. If a node refuses the connection, a rover uses the next
// one; other errors are not retried. The errors are those of the client library.
func (w *worker) plain(ctx context.Context, method, path, body string, header ...string) (a plainAnswer, err error) {
	first := w.random.IntN(len(w.urls))
	for i := range w.urls {
		a, err = plainRequest(ctx, method, w.urls[(first+i)%len(w.urls)]+path, body, header...)
		if !isRefused(err) {
			break
		}
	}
	return a, err
}

// isRefused reports whether a node has refused the connection. If it closes its listener during the
// handshake, the dial ends with a reset instead. In both cases the request was not sent.
func isRefused(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) &&
		op.Op == "dial" &&
		(errors.Is(op, syscall.ECONNREFUSED) || errors.Is(op, syscall.ECONNRESET))
}

func plainRequest(ctx context.Context, method, url, body string, header ...string) (plainAnswer, error) {
	var last httptrace.GotConnInfo
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(conn httptrace.GotConnInfo) { last = conn },
	})

	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return plainAnswer{}, err
	}
	for i := 0; i < len(header); i += 2 {
		request.Header.Set(header[i], header[i+1])
	}
	response, err := plainClient.Do(request)
	if err == nil {
		defer response.Body.Close()
		var text []byte
		if text, err = io.ReadAll(response.Body); err == nil {
			a := plainAnswer{response.StatusCode, response.Header, string(text)}
			return a, a.problem()
		}
	}

	if conn, ok := last.Conn.(*watchedConn); ok && conn.wasUnaccepted() {
		err = unaccepted{err, url}
	}

	var dial *net.OpError
	if method == http.MethodGet || errors.As(err, &dial) && dial.Op == "dial" {
		return plainAnswer{}, fmt.Errorf("%w: %w", client.ErrUnreachable, err)
	}
	if response == nil && last.Reused && !errors.Is(err, context.DeadlineExceeded) {
		err = hangUp{err, url}
	}
	return plainAnswer{}, fmt.Errorf("%w: %w", client.ErrOutcomeUnknown, err)
}

// problem returns the error that the response stands for, or nil.
func (a plainAnswer) problem() error {
	if a.status < 400 {
		return nil
	}
	e := &client.Error{}
	if err := json.Unmarshal([]byte(a.body), e); err != nil {
		e.Detail = a.body
	}
	e.Status = a.status
	return e
}
