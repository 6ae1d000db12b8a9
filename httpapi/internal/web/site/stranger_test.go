package site

import (
	"bufio"
	"cmp"
	"context"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestSignOfStranger(t *testing.T) {
	for _, tt := range []struct{ peer, version, host, header, want string }{
		{},
		{peer: "[::1]:1", host: "[::1]:8080"},
		{peer: "[::ffff:127.0.0.2]:1"},
		{peer: "@", host: "localhost"}, // a Unix socket
		{host: "LocalHost.:9999"},      // a tunnel
		{host: "[::1]:9999"},
		{host: "kgs.localhost"},
		{host: "my-laptop:8080"},
		{header: "X-Request-Id: 1"},

		{peer: "192.0.2.1:1", want: "192.0.2.1"},
		{peer: "[fe80::1%eth0]:1", want: "fe80::1"},
		{header: "x-forwarded-for: 127.0.0.1", want: "X-Forwarded-For"},
		{header: "X-Forwarded-Port: 443", want: "X-Forwarded-Port"},
		{header: "Forwarded:", want: "Forwarded"},
		{header: "X-Real-IP: 192.0.2.1", want: "X-Real-Ip"},
		{header: "CF-Connecting-IP: 192.0.2.1", want: "Cf-Connecting-Ip"},
		{header: "Via: 1.1 Caddy", want: "Via"},
		{version: "1.0", want: "HTTP/1.0"},
		{host: "s.example", want: "Host"},
		{host: "192.0.2.1:443", want: "Host"},
		{host: "localhost.example", want: "Host"},
		{peer: "@", host: "upstream", want: "Host"},
	} {
		text := "GET / HTTP/" + cmp.Or(tt.version, "1.1") + "\nHost: " + cmp.Or(tt.host, "127.0.0.1:8080") + "\n" + tt.header + "\n\n"
		r := check.Must(http.ReadRequest(bufio.NewReader(strings.NewReader(text))))
		r = r.WithContext(context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{Port: 8080}))
		r.RemoteAddr = cmp.Or(tt.peer, "127.0.0.1:1")

		if got := SignOfStranger(r); !strings.Contains(got, tt.want) || tt.want == "" && got != "" {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}
