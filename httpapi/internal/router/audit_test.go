package router

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/site"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// The client may have read the first part of a backup that was cut off.
func TestAnAnswerThatBreaksOffIsLogged(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := harness.Start(t, 1, harness.MemDisks{}.Tune).Node("n1")
		var log bytes.Buffer
		own, err := site.New(node, site.Config{})
		if err != nil {
			t.Fatal(err)
		}
		rt := &Router{node: node, Config: Config{Site: own, AuditLog: hclog.New(&hclog.LoggerOptions{Output: &log})}}
		for _, handler := range []Handler{
			func(context.Context, echo.Context) error { panic(http.ErrAbortHandler) },
			func(_ context.Context, c echo.Context) error {
				c.Response().WriteHeader(200)
				panic(http.ErrAbortHandler)
			},
		} {
			log.Reset()
			c := echo.New().NewContext(httptest.NewRequest("GET", "/v1/cluster/snapshot", nil), httptest.NewRecorder())
			func() {
				defer func() { _ = recover() }()
				_ = rt.auditing(handler)(t.Context(), c)
			}()
			want := "status=500"
			if c.Response().Committed {
				want = "status=200"
			}
			if !strings.Contains(log.String(), want) {
				t.Errorf("want %s: %s", want, &log)
			}
		}
	})
}
