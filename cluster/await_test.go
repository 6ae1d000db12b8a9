package cluster

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// A caller gets the answer at once, and notices the end of its context within a tick.
func TestAwait(t *testing.T) {
	for name, c := range map[string]struct {
		answer, deadline, cancelled time.Duration // 0: never
		want                        bool
		most                        time.Duration
	}{
		"answered at once":          {answer: 1, want: true, most: 1},
		"answered late":             {answer: time.Second, want: true, most: time.Second},
		"a short deadline":          {deadline: pulseTick / 2, most: pulseTick / 2},
		"a long deadline":           {deadline: 10 * pulseTick, most: 10 * pulseTick},
		"cancelled":                 {cancelled: time.Second + 1, most: time.Second + 1},
		"cancelled before the tick": {cancelled: 1, most: pulseTick},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := &pulse{}
				<-p.tick() // the pulse stops after this, and must start again
				after := func(d time.Duration, do func()) {
					if d > 0 {
						time.AfterFunc(d, do)
					}
				}
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				if c.deadline > 0 {
					ctx, cancel = context.WithTimeout(ctx, c.deadline)
					defer cancel()
				}
				answered := make(chan struct{})
				after(c.answer, func() { close(answered) })
				after(c.cancelled, cancel)
				start := time.Now()
				if got := p.await(ctx, answered); got != c.want {
					t.Errorf("answered: %v", got)
				}
				if waited := time.Since(start); waited > c.most {
					t.Errorf("waited %v, more than %v", waited, c.most)
				}
			})
		})
	}
}

// A try ends with its request, with its leader, and when it is over, whether or not
// somebody waited on it before that.
func TestTryContext(t *testing.T) {
	type key struct{}
	for _, waitedOn := range []bool{false, true} {
		for name, c := range map[string]struct {
			end  func(request, leader, release func())
			want error
		}{
			"request ends": {func(request, _, _ func()) { request() }, context.Canceled},
			"leader ends":  {func(_, leader, _ func()) { leader() }, context.Canceled},
			"over":         {func(_, _, release func()) { release() }, context.Canceled},
			"deadline":     {func(_, _, _ func()) { time.Sleep(time.Minute) }, context.DeadlineExceeded},
		} {
			synctest.Test(t, func(t *testing.T) {
				parent, request := context.WithTimeout(context.WithValue(t.Context(), key{}, "v"), time.Second)
				leader, end := context.WithCancel(t.Context())
				defer end()
				defer request()
				try, release := leaderRef{ctx: leader}.bound(parent)
				defer release()
				if waitedOn {
					try.Done()
				}
				synctest.Wait()
				if at, ok := try.Deadline(); try.Err() != nil || try.Value(key{}) != "v" || !ok || time.Until(at) != time.Second {
					t.Errorf("%s: %v, %v", name, try.Err(), at)
				}
				c.end(request, end, release)
				synctest.Wait()
				if err := try.Err(); !errors.Is(err, c.want) {
					t.Errorf("%s: %v, not %v", name, err, c.want)
				}
				child, cancel := context.WithCancel(try)
				defer cancel()
				select {
				case <-child.Done():
				case <-time.After(time.Second):
					t.Errorf("%s, waited on before: %v: whoever waits does not hear of it", name, waitedOn)
				}
			})
		}
	}
}
