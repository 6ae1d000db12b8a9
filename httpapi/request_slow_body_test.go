package httpapi

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A client that stops in the middle of a body learns that nothing happened, and why.
func TestABodyThatStopsIsTooSlow(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		dial := serveInMemory(t, newServer(t, node))

		conns := map[string]net.Conn{}
		for route, change := range changes() {
			if change.body == "" {
				continue
			}
			method, _, _ := strings.Cut(route, " ")
			conns[route] = dial()
			defer conns[route].Close()
			change.write(conns[route], method, "", len(change.body)/2, 0)
		}

		for route, conn := range conns {
			response, err := http.ReadResponse(bufio.NewReader(conn), nil)
			check.NoError(t, err)
			body, err := io.ReadAll(response.Body)
			check.NoError(t, err)
			if response.StatusCode != 408 || !strings.Contains(string(body), `"body_too_slow"`) {
				t.Errorf("%s: got %s, want 408 body_too_slow: %s", route, response.Status, body)
			}
		}

		// A backup is streamed, so the node is called before its body has arrived.
		wantOnlyCalls(t, node, "RestoreBackup")
	})
}

// Clients that stop in the middle of a return of many keys do not block others for long.
func TestSlowReturnsGiveTheirPlacesBack(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		keys, receipt := node.take(1)
		dial := serveInMemory(t, s)
		for range maxReturns {
			conn := dial()
			defer conn.Close()
			fmt.Fprintf(conn, "POST /v1/keys/return HTTP/1.1\r\nHost: kgs\r\nContent-Length: %d\r\n\r\n{", maxReturnBody)
		}
		synctest.Wait()
		many := `{"receipt":"` + receipt + `","keys":["` + keys[0] + `"` + strings.Repeat(" ", request.MaxBody) + `]}`
		send(t, s, "POST", "/v1/keys/return", many, "X-Kgs-Timeout: 20s").wantStatus(200)
	})
}
