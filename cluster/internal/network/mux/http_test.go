package mux

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestWireHTTPGetsAHint(t *testing.T) {
	check.Leaks(t)
	plain := start(t, tcp{}, "127.0.0.1:0", nil)
	withTLS, _ := secured(t, "n1", newTestCA(t).node("n1"))

	for _, m := range []*Mux{plain, withTLS} {
		for _, method := range []string{"GET", "POST", "PUT", "PATCH", "DELETE"} {
			body := strings.NewReader(strings.Repeat("x", 10_000))
			request, err := http.NewRequestWithContext(t.Context(), method, "http://"+m.cfg.Advertise+"/v1/keys", body)
			check.NoError(t, err)

			response, err := http.DefaultClient.Do(request)
			check.NoError(t, err)
			said, err := io.ReadAll(response.Body)
			response.Body.Close()

			check.NoError(t, err)
			check.Equal(t, response.StatusCode, http.StatusBadRequest)
			check.Contains(t, string(said), "cluster port")
		}
	}
}
