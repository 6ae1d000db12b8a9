package rpc

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestAnIdleWorkerIsReused(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var handled atomic.Int32
		w := newWorkers(3, func(frame) { handled.Add(1) })
		defer w.close()

		for range 10 {
			w.submit(t.Context(), frame{})
			synctest.Wait()
		}
		check.Equal(t, handled.Load(), 10)
		check.Equal(t, len(w.slots), 1)
	})
}

func TestBusyWorkersHoldUpRequestsOnlyAtTheLimit(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var handled atomic.Int32
		w := newWorkers(3, func(frame) {
			time.Sleep(time.Minute)
			handled.Add(1)
		})

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		for range 4 {
			w.submit(ctx, frame{})
		}

		w.close()
		check.Equal(t, handled.Load(), 3)
	})
}

func TestFewWorkersOutlastABurst(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		w := newWorkers(maxHandlers, func(frame) { time.Sleep(time.Minute) })
		defer w.close()

		for range maxHandlers {
			w.submit(t.Context(), frame{})
			time.Sleep(time.Millisecond)
		}
		check.Equal(t, len(w.slots), maxHandlers)

		time.Sleep(time.Minute)
		check.Equal(t, len(w.slots), keptWorkers)
	})
}
