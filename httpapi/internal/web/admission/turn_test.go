package admission

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/limits"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// A file is read from the store in a slot, page by page, for as long as its client stays.
func TestSendPage(t *testing.T) {
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	c := echo.New().NewContext(httptest.NewRequestWithContext(ctx, "GET", "/", nil), httptest.NewRecorder())
	page := []byte("page")

	own := &turn{c: c, slots: limits.NewSlots(1, "files"), sending: limits.NewBudget(int64(len(page)))}
	check.NoError(t, own.take(ctx))
	c.Set(turnKey, own)

	check.NoError(t, SendPage(c, page, true))
	check.Equal(t, own.slots.Load().Used, 1)

	leave()
	check.ErrorIs(t, SendPage(c, page, true), errLeft)

	// The budget has room for the last page only if the others were given back.
	check.NoError(t, SendPage(c, page, false))
	check.Equal(t, own.slots.Load().Used, 0)
}

// HTTP/2 needs no Content-Length, so a request without one may have a short body, or none.
func TestQueueOfBodiesWithoutALength(t *testing.T) {
	const crowd = 200
	ahead := func(c echo.Context) error { return request.ReadAhead(c, false) }
	for _, test := range []struct {
		name, method string
		read         func(echo.Context) error
		waiting      int
	}{
		{"ignored", "GET", ahead, crowd},
		{"read ahead", "POST", ahead, crowd},
		{"read by the handler", "POST", func(c echo.Context) error {
			_, err := request.ReadJSON(c)
			return err
		}, crowd},
		{"unread", "POST", func(echo.Context) error { return nil }, 64},
	} {
		t.Run(test.name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				slots := limits.NewSlots(1, "takes")
				_, err := slots.Take(t.Context(), limits.Client{Token: "other"})
				check.NoError(t, err)

				for range crowd {
					r := httptest.NewRequest(test.method, "/", strings.NewReader("{}"))
					r.ProtoMajor, r.ContentLength = 2, -1
					own := &turn{c: echo.New().NewContext(r, httptest.NewRecorder()), slots: slots}
					check.NoError(t, test.read(own.c))
					go own.take(t.Context())
					synctest.Wait()
				}
				check.Equal(t, slots.Load().Waiting, test.waiting)
			})
		})
	}
}
