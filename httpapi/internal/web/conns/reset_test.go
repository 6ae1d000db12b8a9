package conns

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
)

// An HTTP/1.0 client sees an orderly end only after a whole response. A handler that never finishes stands for a
// process that dies: both close the socket as it is.
func TestResetUnlessFinished(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		finish := ResetUnlessFinished(w, r)
		io.WriteString(w, "start ")
		w.(http.Flusher).Flush()
		switch r.URL.Path {
		case "/whole":
			io.WriteString(w, "end")
			finish(nil)
		case "/failed":
			finish(errors.New("no more"))
		}
	}))
	server.Listener = Limit(server.Listener, 10, prometheus.NewGauge(prometheus.GaugeOpts{Name: "open"}), hclog.NewNullLogger())
	server.Config.ConnContext = WithConn
	server.Start()
	defer server.Close()
	for path, whole := range map[string]bool{"/whole": true, "/failed": false, "/dies": false} {
		conn, err := net.Dial("tcp", server.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(conn, "GET "+path+" HTTP/1.0\r\n\r\n")
		got, err := io.ReadAll(conn)
		conn.Close()
		if (err == nil) != whole || strings.HasSuffix(string(got), "start end") != whole {
			t.Errorf("%s: got %q, %v; want the whole body without an error: %t",
				path, got, err, whole)
		}
	}
}
