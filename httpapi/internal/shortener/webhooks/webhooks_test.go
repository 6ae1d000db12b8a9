package webhooks

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// This test opens no connection.
func TestGuard(t *testing.T) {
	g := guard{netip.MustParsePrefix("10.1.0.0/16")}
	for allowed, addresses := range map[bool]string{
		true: "11.0.0.1 172.32.0.1 [2a00::1] [64:ff9b::11.0.0.1] 10.1.2.3 [::ffff:10.1.2.3]",
		false: `0.0.0.0 0.1.2.3 10.2.0.1 100.64.0.1 127.0.0.1 127.9.9.9 169.254.1.1 172.16.0.1 192.168.0.1 198.18.0.1 224.0.0.1
			255.255.255.255 [::] [::1] [::127.0.0.1] [::ffff:127.0.0.1] [64:ff9b::10.2.0.1] [64:ff9b:1::1] [2001::1] [2002:7f00:1::]
			[2002:7f00:1::%lo] [fd00::1] [fe80::1%eth0] [fec0::1] [ff02::1] name.example`,
	} {
		for address := range strings.FieldsSeq(addresses) {
			if err := g.control("tcp", address+":443", nil); (err == nil) != allowed {
				t.Errorf("%s: got %v, want a refusal: %t", address, err, !allowed)
			}
		}
	}
	if g.checkHost("name.example") != nil || g.checkHost("LOCALHOST") == nil || g.checkHost("::1") == nil {
		t.Error("CheckHost must refuse exactly the hosts whose address is certain")
	}
}

func noBody(*pb.Webhook, []*pb.WebhookEvent) ([]byte, error) { return nil, nil }

func TestPostIsGuardedAndFollowsNoRedirect(t *testing.T) {
	var requests atomic.Int32
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		http.Redirect(w, r, "/next", http.StatusTemporaryRedirect)
	}))
	defer receiver.Close()
	own := netip.MustParseAddrPort(receiver.Listener.Addr().String()).Addr()
	for want, g := range map[string]guard{"--webhook-allow": nil, "not followed": {netip.PrefixFrom(own, own.BitLen())}} {
		s := sender{transport: newTransport(g), encode: noBody}
		o := s.post(t.Context(), &pb.Webhook{Url: receiver.URL + "/secret"}, "id")
		if n := int(requests.Swap(0)); !strings.Contains(o.failure, want) ||
			strings.Contains(o.failure, "secret") ||
			n != len(g) {
			t.Errorf(`allowing %v: %+v after %d requests; want %q, no "secret" in o.failure and n = %d`,
				g, o, n, want, len(g))
		}
	}
}

// After status 101, net/http no longer closes the connection when the context ends.
func TestPostEndsIfTheReceiverSwitchesProtocols(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		conn, receiver := net.Pipe()
		go func() {
			_, _ = http.ReadRequest(bufio.NewReader(receiver))
			_, _ = io.WriteString(receiver, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
			_, _ = io.Copy(io.Discard, receiver)
		}()
		s := sender{transport: newTransport(nil), encode: noBody}
		s.transport.DialContext = func(context.Context, string, string) (net.Conn, error) { return conn, nil }
		if o := s.post(t.Context(), &pb.Webhook{Url: "http://receiver/"}, "id"); !strings.Contains(o.failure, "answered 101") {
			t.Errorf(`got %+v, want "answered 101" in failure`, o)
		}
	})
}

// The signatures are from: printf 'id.1000.{}' | openssl dgst -sha256 -hmac SECRET -binary | base64
func TestSign(t *testing.T) {
	const current, old = "v1,WVMbVih72z0qC6OMWvQmy8SRARuHzfjatx8Z6mCxkHo=", "v1,d+FXsgtZIhG8fetd0L0zQ/N345g1qoE+uiS75fm7SSo="
	for until, want := range map[int64]string{1000_000: current, 1000_001: current + " " + old} {
		header := http.Header{}
		sign(header, &pb.Webhook{
			Secret:         []byte("new"),
			OldSecret:      []byte("old"),
			OldSecretUntil: until,
		}, "id", time.Unix(1000, 0), []byte("{}"))
		if header.Get("Webhook-Signature") != want ||
			header.Get("Webhook-Timestamp") != "1000" ||
			header.Get("Webhook-Id") != "id" {
			t.Errorf("%v, want %s", header, want)
		}
	}
}

func TestBackoff(t *testing.T) {
	for _, tt := range []struct {
		failures uint32
		header   string
		most     time.Duration
	}{
		{0, "", time.Second}, {3, "-5", 8 * time.Second}, {1 << 31, "0", maxBackoff}, {0, "120", 2 * time.Minute},
		{0, "4000000000", time.Hour}, {0, "Fri, 31 Dec 9999 23:59:59 GMT", time.Hour},
	} {
		o := outcomeOf(&http.Response{StatusCode: 429, Header: http.Header{"Retry-After": {tt.header}}})
		if got := backoff(tt.failures, o.retryAfter); got > tt.most || got < tt.most*3/4 {
			t.Errorf("%+v: got %s, want at most %v and at least %v", tt, got, tt.most, tt.most*3/4)
		}
	}
}

// The state machine takes 1,000 bytes of valid UTF-8.
func TestErrorsFitIntoTheLog(t *testing.T) {
	got := failure(errors.New("\x1b\xff" + strings.Repeat("𝄞", 1000))).failure
	if len(got) > 1000 || !strings.HasPrefix(got, " \ufffd𝄞") {
		t.Errorf("got %q, want at most 1000 bytes that begin with %q",
			got, " \ufffd𝄞")
	}
}

func TestErrorsDoNotRepeatHeaders(t *testing.T) {
	for _, response := range []string{"hidden\r\n", "HTTP/1.1 200 OK\r\nhidden\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: hidden\r\n\r\n"} {
		conn, receiver := net.Pipe()
		go func() {
			defer receiver.Close()
			_, _ = http.ReadRequest(bufio.NewReader(receiver))
			_, _ = io.WriteString(receiver, response)
		}()
		s := sender{transport: newTransport(nil), encode: noBody}
		s.transport.DialContext = func(context.Context, string, string) (net.Conn, error) { return conn, nil }
		o := s.post(t.Context(), &pb.Webhook{Url: "http://receiver/", Headers: []*pb.WebhookHeader{{Name: "Authorization", Value: "Bearer hidden"}}}, "id")
		if o.failure == "" || strings.Contains(o.failure, "hidden") {
			t.Errorf(`got %+v, want failure set and no "hidden" in failure`, o)
		}
	}
}

func TestBatchesGrowAgain(t *testing.T) {
	var l batchLimit
	l.halve(l.of(100))
	for range growAfter {
		l.accept(1)
		if l.of(100) != 50 {
			t.Fatalf("got %+v, want of(100) = 50", l)
		}
		l.accept(50)
	}
	if l.of(100) != 100 {
		t.Errorf("got %+v, want of(100) = 100", l)
	}
}
