package cancelable

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestSleepEndsWithItsContext(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		began := time.Now()

		check.Equal(t, Sleep(ctx, time.Second), true)
		check.Equal(t, Sleep(ctx, time.Hour), false)
		check.Equal(t, time.Since(began), time.Minute)
	})
}

func TestReaderFailsWithTheCause(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	r := Reader(ctx, strings.NewReader("ab"))
	check.Equal(t, check.Must(r.Read(make([]byte, 1))), 1)

	cause := errors.New("too slow")
	cancel(cause)
	_, err := io.ReadAll(r)
	check.Equal(t, err, cause)
}
