package load

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"
)

const (
	// DefaultTimeout is how long a request may take.
	DefaultTimeout = 30 * time.Second
	dialTimeout    = 3 * time.Second
	// maxIdle is how long an idle connection is reused. The server might be closing an older
	// one, and the next request would fail through no fault of the server.
	maxIdle = 10 * time.Second
)

// Error is the error of a failed request.
type Error struct {
	Status int    // 0: no response
	code   string // code of the problem, such as no_leader; or connection, timeout, http_500
	detail string
}

func (e *Error) Error() string {
	if e.detail == "" {
		return e.code
	}
	return e.code + ": " + e.detail
}

// Code returns the code by which a Summary counts the error.
func (e *Error) Code() string { return e.code }

// Conn is a kept-alive HTTP/1.1 connection to the first reachable address. It reconnects after
// errors. It is not safe for concurrent use.
type Conn struct {
	addrs   []*url.URL
	tls     *tls.Config
	token   string
	timeout time.Duration

	at       int // index in addrs
	conn     net.Conn
	unwatch  func() bool // stops watching the context
	out      []byte
	used     time.Time
	deadline time.Time // as set on conn

	responses responseReader
}

// Request is a request. Conn adds Host, Content-Length and its token.
type Request struct {
	Method, Path   string
	ContentType    string // "": no body
	Accept         string
	IdempotencyKey string
	Header         string // further lines of the header, separated by CRLF
	Body           []byte

	// OnlyLocation leaves all other fields out of Response.Header, which saves CPU time.
	OnlyLocation bool
}

// Response is valid until the next request on the same connection.
type Response struct {
	Status int
	Header http.Header
	Body   []byte
}

// Dial connects to the first reachable address in addrs, which are base URLs. The connection is closed when ctx ends.
//
// The token may be "". The TLS config is used for https addresses, and nil means Go's defaults. The timeout limits each
// request, and 0 means DefaultTimeout.
func Dial(ctx context.Context, addrs []string, token string, config *tls.Config, timeout time.Duration) (*Conn, error) {
	c := &Conn{
		token:   token,
		tls:     &tls.Config{},
		timeout: cmp.Or(timeout, DefaultTimeout),
		responses: responseReader{
			in:     bufio.NewReaderSize(nil, 8<<10),
			header: http.Header{},
		},
	}
	if config != nil {
		c.tls = config.Clone()
	}

	c.tls.NextProtos = []string{"http/1.1"} // the only protocol that Conn supports
	for _, addr := range addrs {
		u, err := url.Parse(addr)
		if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" {
			return nil, fmt.Errorf("address %q: want http://host:port or https://host:port", addr)
		}
		if u.Port() == "" {
			u.Host = net.JoinHostPort(u.Hostname(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
		}
		u.Path = strings.TrimRight(u.Path, "/")
		c.addrs = append(c.addrs, u)
	}

	return c, c.dial(ctx)
}

func (c *Conn) dial(ctx context.Context) error {
	dialer := &net.Dialer{Timeout: dialTimeout}
	var failed error
	for range c.addrs {
		addr := c.addrs[c.at]
		dial := dialer.DialContext
		if addr.Scheme == "https" {
			dial = (&tls.Dialer{NetDialer: dialer, Config: c.tls}).DialContext
		}

		conn, err := dial(ctx, "tcp", addr.Host)
		if err == nil {
			c.conn, c.used, c.deadline = conn, time.Now(), time.Time{}
			c.responses.in.Reset(conn)
			c.unwatch = context.AfterFunc(ctx, func() { conn.Close() })
			return nil
		}

		failed = errors.Join(failed, err)
		c.at = (c.at + 1) % len(c.addrs)
	}

	return &Error{code: "connection", detail: failed.Error()}
}

// Close closes the connection.
func (c *Conn) Close() error {
	if c.conn == nil {
		return nil
	}
	conn := c.conn
	c.conn = nil
	c.unwatch()
	return conn.Close()
}

// Do sends a request and returns the response with any status. Without a response, the error is
// an *Error.
func (c *Conn) Do(ctx context.Context, r Request) (Response, error) {
	now := time.Now()
	if c.conn != nil && now.Sub(c.used) > maxIdle {
		_ = c.Close() // it was idle
	}

	if c.conn == nil {
		if err := c.dial(ctx); err != nil {
			return Response{}, err
		}
	}

	answer, err := c.exchange(r, now)
	if err == nil {
		c.used = now
		return answer, nil
	}

	_ = c.Close() // a late response must not be taken for the next one
	code := "connection"
	if errors.Is(err, os.ErrDeadlineExceeded) {
		code = "timeout"
	}
	return Response{}, &Error{code: code, detail: err.Error()}
}

func (c *Conn) exchange(r Request, now time.Time) (Response, error) {
	// Setting a deadline costs as much as a small read, so it is moved only once a second.
	if until := now.Add(c.timeout); until.After(c.deadline) {
		c.deadline = until.Add(time.Second)
		if err := c.conn.SetDeadline(c.deadline); err != nil {
			return Response{}, err
		}
	}

	c.write(r)
	if _, err := c.conn.Write(c.out); err != nil {
		return Response{}, err
	}

	answer, closes, err := c.responses.read(r)
	if closes {
		_ = c.Close() // as the server does
	}
	return answer, err
}

// write encodes the request in c.out.
func (c *Conn) write(r Request) {
	addr := c.addrs[c.at]
	b := append(append(append(append(c.out[:0], r.Method...), ' '), addr.Path...), r.Path...)
	b = append(append(b, " HTTP/1.1\r\nHost: "...), addr.Host...)
	for _, field := range [...]struct{ name, value string }{
		{"\r\nContent-Type: ", r.ContentType}, {"\r\nAccept: ", r.Accept},
		{"\r\nIdempotency-Key: ", r.IdempotencyKey}, {"\r\nAuthorization: Bearer ", c.token}, {"\r\n", r.Header},
	} {
		if field.value != "" {
			b = append(append(b, field.name...), field.value...)
		}
	}

	if r.Method != http.MethodGet {
		b = strconv.AppendInt(append(b, "\r\nContent-Length: "...), int64(len(r.Body)), 10)
	}
	c.out = append(append(b, "\r\n\r\n"...), r.Body...)
}

// refusal returns the error for a response with an unexpected status.
func refusal(answer Response) *Error {
	var problem struct{ Code, Title, Detail string }
	_ = json.Unmarshal(answer.Body, &problem) // fails if the response is not from a kgs node
	code := cmp.Or(problem.Code, "http_"+strconv.Itoa(answer.Status))
	return &Error{answer.Status, code, strings.TrimSpace(problem.Title + " " + problem.Detail)}
}
