package conns

import (
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
)

// A client whose header is too long can send all of it, and then reads the refusal and a normal end.
func TestRefusalEndsWithoutReset(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{MaxHeaderBytes: 1 << 10}
	defer server.Close()
	go server.Serve(Limit(l, 1, prometheus.NewGauge(prometheus.GaugeOpts{}), hclog.NewNullLogger()))
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, "GET / HTTP/1.1\r\nHost: a\r\nCookie: "+strings.Repeat("a", 16<<10)+"\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	want := "HTTP/1.1 431 "
	if response, err := io.ReadAll(conn); err != nil || !strings.HasPrefix(string(response), want) {
		t.Errorf("got %q, %v; want the prefix %q and no error", response, err, want)
	}
}
