package admission

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// A redirect may wait for the leader. If it kept its turn, a few of those would stop all others.
func TestWaitingHandlersHoldNoTurn(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		const requests = 8 * crowd

		var entered atomic.Int64
		handler := Turnstile()(func(ctx context.Context, _ echo.Context) error {
			entered.Add(1)
			<-ctx.Done()
			return nil
		})

		for range requests {
			go handler(t.Context(), nil)
		}
		synctest.Wait()

		check.Equal(t, entered.Load(), requests)
	})
}
