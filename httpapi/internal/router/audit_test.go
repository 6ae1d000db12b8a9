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

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/site"
)

// The client may have read the first part of a backup that was cut off.
func TestAnAnswerThatBreaksOffIsLogged(t *testing.T) {
	var log bytes.Buffer
	own, err := site.New(fakenode.WithDomains{}, site.Config{})
	if err != nil {
		t.Fatal(err)
	}
	rt := &Router{node: noMachine{}, Config: Config{Site: own, AuditLog: hclog.New(&hclog.LoggerOptions{Output: &log})}}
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
}

type noMachine struct{}

func (noMachine) Machine() *fsm.Machine { return nil }
