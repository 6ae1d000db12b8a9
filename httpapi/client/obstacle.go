package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
)

// An obstacle is why the latest attempt of a client has failed, if that could happen to any call.
type obstacle struct {
	latest atomic.Pointer[addressError] // nil after a success
}

// note keeps an attempt's error, unless it is about that request alone.
func (o *obstacle) note(at *node, err error) {
	if refusal, ok := errors.AsType[*Error](err); ok {
		if refusal.Status != http.StatusServiceUnavailable || refusal.Code == "" || refusal.Line > 0 {
			return
		}

		general := *refusal
		general.Returned = 0
		err = &general
	}
	o.latest.Store(&addressError{at.name, err})
}

// notSent returns the error of a call that has not got its turn. It names what holds up the other calls.
func (o *obstacle) notSent(ctx context.Context) error {
	cause := cmp.Or(ctx.Err(), context.DeadlineExceeded)
	if latest := o.latest.Load(); latest != nil {
		cause = newExhaustedError([]error{latest}, cause, false)
	}
	return fmt.Errorf("%w: %w", ErrNotSent, cause)
}
