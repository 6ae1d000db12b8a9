package request

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

type contextKey struct{}

func TestLazyDeadline(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		parent, cancel := context.WithCancel(context.WithValue(t.Context(), contextKey{}, "v"))
		defer cancel()

		d := withLazyDeadline(parent, time.Now().Add(time.Second))
		if at, ok := d.Deadline(); !ok ||
			time.Until(at) != time.Second ||
			d.Err() != nil ||
			d.Value(contextKey{}) != "v" {
			t.Fatal("a fresh one is not as its parent")
		}
		child, stop := context.WithCancel(d) // starts the timer
		defer stop()
		<-child.Done()
		if !errors.Is(child.Err(), context.DeadlineExceeded) ||
			!errors.Is(d.Err(), context.DeadlineExceeded) ||
			d.Value(contextKey{}) != "v" {
			t.Errorf("got %v and %v, want DeadlineExceeded from both, and the parent's value",
				child.Err(), d.Err())
		}
		d.Release()

		// Err notices the deadline even if no one waits.
		d = withLazyDeadline(parent, time.Now().Add(-time.Second))
		if !errors.Is(d.Err(), context.DeadlineExceeded) {
			t.Errorf("after the deadline: got %v, want context.DeadlineExceeded", d.Err())
		}
		<-d.Done()

		d = withLazyDeadline(parent, time.Now().Add(time.Second))
		d.Release()
		<-d.Done()
		if !errors.Is(d.Err(), context.Canceled) {
			t.Errorf("after release: got %v, want context.Canceled", d.Err())
		}

		d = withLazyDeadline(parent, time.Now().Add(time.Second))
		early, stopEarly := context.WithTimeout(parent, time.Millisecond)
		defer stopEarly()
		if at, _ := withLazyDeadline(early, time.Now().Add(time.Second)).Deadline(); time.Until(at) != time.Millisecond {
			t.Errorf("the parent's earlier deadline is lost: %v", at)
		}
		cancel()
		if !errors.Is(d.Err(), context.Canceled) {
			t.Errorf("after the parent: got %v, want context.Canceled", d.Err())
		}
		<-d.Done()
		d.Release()
	})
}
