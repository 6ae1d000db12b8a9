package clienttest

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// roundTripper is a function as the transport of a client.
type roundTripper func(*http.Request) (*http.Response, error)

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// TestFailFast: a call fails at once if no address leads to a node, but not because of a node that restarts.
func TestFailFast(t *testing.T) {
	refused := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	for name, tt := range map[string]struct {
		second error // of the second address; the first one refuses
		once   bool
	}{
		"refused":        {refused, true},
		"unknown host":   {&net.DNSError{Err: "no such host", IsNotFound: true}, true},
		"other CA":       {&tls.CertificateVerificationError{Err: errors.New("unknown authority")}, true},
		"no TLS":         {fmt.Errorf("Get: %w", http.ErrSchemeMismatch), true},
		"DNS is away":    {&net.DNSError{Err: "server misbehaving", IsTemporary: true}, false},
		"reset by peers": {syscall.ECONNRESET, false},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				var tries atomic.Int32
				up := false
				c, err := client.New(client.Config{
					Addrs:    []string{"http://a", "http://b"},
					FailFast: true,
					HTTPClient: &http.Client{Transport: roundTripper(func(r *http.Request) (*http.Response, error) {
						tries.Add(1)
						switch {
						case up:
							return &http.Response{
								StatusCode: 200,
								Header:     http.Header{"X-Kgs-Node": {"n1"}},
								Body:       io.NopCloser(strings.NewReader("{}")),
							}, nil
						case r.URL.Host == "a":
							return nil, refused
						}
						return nil, tt.second
					})},
				})
				if err != nil {
					t.Fatal(err)
				}
				if _, err := c.GetLink(t.Context(), "abc"); !errors.Is(err, client.ErrUnreachable) ||
					(tries.Load() == 2) != tt.once {
					t.Errorf("got %v after %d tries, want ErrUnreachable, and exactly 2 tries: %t",
						err, tries.Load(), tt.once)
				}
				up = true
				if _, err := c.GetLink(t.Context(), "abc"); err != nil {
					t.Fatal(err)
				}
				up = false
				tries.Store(0)
				if _, err := c.GetLink(t.Context(), "abc"); err == nil || tries.Load() <= 2 {
					t.Errorf("after a response: %d tries: %v; want more than 2 and an error",
						tries.Load(), err)
				}
			})
		})
	}
}

// Behind a load balancer, one node may have a wrong certificate while the others work.
func TestOneAddressOutlastsAWrongCertificate(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var failures atomic.Int32
		balancer := roundTripper(func(*http.Request) (*http.Response, error) {
			if failures.Add(-1) >= 0 {
				return nil, &tls.CertificateVerificationError{Err: errors.New("unknown authority")}
			}
			return &http.Response{StatusCode: 200, Header: http.Header{"X-Kgs-Node": {"n1"}}, Body: io.NopCloser(strings.NewReader("{}"))}, nil
		})
		c := check.Must(client.New(client.Config{Addrs: []string{"https://a"}, HTTPClient: &http.Client{Transport: balancer}}))
		getAfter := func(count int32) error {
			failures.Store(count)
			_, err := c.GetLink(t.Context(), "abc")
			return err
		}

		check.ErrorIs(t, getAfter(4), client.ErrUnreachable)
		check.NoError(t, getAfter(3))
		check.NoError(t, getAfter(6)) // the address has answered
	})
}

func TestTokenOfSeveralLines(t *testing.T) {
	if _, err := client.New(client.Config{Addrs: []string{"http://a"}, Token: "a\r\nb"}); err == nil || !strings.Contains(err.Error(), "line break") {
		t.Errorf(`got %v, want an error with "line break"`, err)
	}
}

// If a transport ignores httptrace, only its error can show that a request was not sent.
func TestTransportWithoutTrace(t *testing.T) {
	for _, tt := range []struct {
		fault           error
		traces, unknown bool
	}{
		{io.ErrUnexpectedEOF, false, true},
		{&net.OpError{Op: "read", Err: syscall.ECONNRESET}, false, true},
		{&net.OpError{Op: "dial", Err: syscall.ETIMEDOUT}, false, false},
		{io.ErrUnexpectedEOF, true, false},
	} {
		check.Bubble(t, func(t *testing.T) {
			transport := roundTripper(func(r *http.Request) (*http.Response, error) {
				if trace := httptrace.ContextClientTrace(r.Context()); tt.traces && trace.GetConn != nil {
					trace.GetConn(r.Host)
				}
				return nil, tt.fault
			})
			c := must(client.New(client.Config{Addrs: []string{"http://a"}, HTTPClient: &http.Client{Transport: transport}}))(t)
			if err := create(c); err == nil || errors.Is(err, client.ErrOutcomeUnknown) != tt.unknown {
				t.Errorf("%+v: got %v, want an error that is ErrOutcomeUnknown: %t",
					tt, err, tt.unknown)
			}
		})
	}
}
