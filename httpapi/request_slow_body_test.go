package httpapi

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A client that stops in the middle of a body learns that nothing happened, and why.
func TestABodyThatStopsIsTooSlow(t *testing.T) {
	for route, change := range changes() {
		if change.body == "" {
			continue
		}
		t.Run(route, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				node := &fakenode.Node{}
				conn := serveInMemory(t, newServer(t, node))()
				defer conn.Close()
				method, _, _ := strings.Cut(route, " ")
				change.write(conn, method, "", len(change.body)/2, 0)
				response, err := http.ReadResponse(bufio.NewReader(conn), nil)
				if err != nil {
					t.Fatal(err)
				}
				if body, err := io.ReadAll(response.Body); err != nil ||
					response.StatusCode != 408 ||
					!strings.Contains(string(body), `"body_too_slow"`) {
					t.Errorf("%s, %v: %s", response.Status, err, body)
				}
				wantUnasked(t, node)
			})
		})
	}
}

// Clients that stop in the middle of a return of many keys do not block others for long.
func TestSlowReturnsGiveTheirPlacesBack(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, &fakenode.Node{})
		dial := serveInMemory(t, s)
		for range maxReturns {
			conn := dial()
			defer conn.Close()
			fmt.Fprintf(conn, "POST /v1/keys/return HTTP/1.1\r\nHost: kgs\r\nContent-Length: %d\r\n\r\n{", maxReturnBody)
		}
		synctest.Wait()
		many := `{"receipt":"AQ","keys":["k"` + strings.Repeat(" ", request.MaxBody) + `]}`
		send(t, s, "POST", "/v1/keys/return", many, "X-Kgs-Timeout: 10s").wantStatus(200)
	})
}
