package httpapi

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Many clients read the response only after they have sent the whole body. They must still see an early
// refusal or redirect.
func TestARefusedBodyIsReadToItsEnd(t *testing.T) {
	for _, row := range []struct {
		path   string
		bytes  int
		header string
		status int
	}{
		{"/v1/links/batch", request.MaxBatchBody + 1, "", 413},
		{"/v1/links/batch", request.MaxBody, "Content-Type: image/png\r\n", 415},
		{"/v1/links", 2 * request.MaxBody, "", 413},
		{"/v1/links", request.MaxBody, "X-Kgs-Timeout: soon\r\n", 400},
		{"/v1/links", request.MaxBody, "Expect: 100-continue\r\nX-Kgs-Timeout: soon\r\n", 400},
		{"/v1/nothing", 2 * request.MaxBody, "", 404},
		{"/hook", 2 * request.MaxBody, "", 307},
	} {
		if testing.Short() && row.bytes > request.MaxBatchBody {
			continue
		}
		for _, chunked := range []bool{false, true} {
			t.Run(fmt.Sprint(row.path, row.header, chunked), func(t *testing.T) {
				check.Bubble(t, func(t *testing.T) {
					conn := serveInMemory(t, newServer(t, &fakenode.Node{Stored: map[string]*pb.Link{"hook": {Url: "https://a.example/", Redirect: 307}}}))()
					defer conn.Close()
					length, body := fmt.Sprintf("Content-Length: %d", row.bytes), strings.Repeat(" ", row.bytes)
					if chunked {
						length, body = "Transfer-Encoding: chunked", fmt.Sprintf("%x\r\n%s\r\n0\r\n\r\n", row.bytes, body)
					}
					fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: kgs\r\n%s\r\n%s\r\n", row.path, length, row.header)
					if !strings.Contains(row.header, "Expect") {
						if _, err := io.WriteString(conn, body); err != nil {
							t.Fatal(err)
						}
					}
					response, err := http.ReadResponse(bufio.NewReader(conn), nil)
					if err != nil {
						t.Fatal(err)
					}
					if answer, err := io.ReadAll(response.Body); err != nil || response.StatusCode != row.status {
						t.Errorf("%s, %v, want %d: %s", response.Status, err, row.status, answer)
					}
				})
			})
		}
	}
}

// Reading the rest of a refused body must not delay a shutdown.
func TestARefusedBodyHoldsUpNoShutdown(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var conn net.Conn
		var end time.Time
		t.Cleanup(func() { // after the server has stopped
			if took := time.Since(end); took > 3*time.Second {
				t.Errorf("it took %s", took)
			}
			conn.Close()
			time.Sleep(time.Second) // until net/http releases the connection
		})
		conn = serveInMemory(t, newServer(t, &fakenode.Node{}))()
		fmt.Fprintf(conn, "POST /v1/nothing HTTP/1.1\r\nHost: kgs\r\nContent-Length: %d\r\n\r\n%s", 2*request.MaxBody, strings.Repeat(" ", request.MaxBody))
		if _, err := http.ReadResponse(bufio.NewReader(conn), nil); err != nil {
			t.Fatal(err)
		}
		end = time.Now()
	})
}
