package admission

import (
	"context"
	"net/http/httptest"
	"testing"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/limits"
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
